"""What a later release has stored affects only its own rule, and is named."""

import json

from raft_config.live.rollout import Rollout, Step
from raft_config.schema import Setting
from raft_config.schema.stored_values import read_stored, rule_problems


def test_only_the_rule_that_cannot_be_read_is_named():
    text = '{"if":[["staff",1],["country resembles CH",2]],"type":"int","value":3}'
    (problem,) = rule_problems(read_stored(Setting(0), text).given)
    assert "country resembles CH" in problem


def test_rollout_of_this_release_equals_itself_once_it_is_stored():
    rollout = Rollout("id", '{"type":"int","value":2}', None, (Step("staff", 60),))
    stored = json.loads(rollout.added_to('{"type":"int","value":1}'))
    assert Rollout.from_record(stored["rollout"]) == rollout
