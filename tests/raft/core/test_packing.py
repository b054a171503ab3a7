"""A command that is too large is packed, and means the same."""

import json

from hypothesis import given
from hypothesis import strategies as st

from raft_config.state_machine import Command, decode_command, encode_command


@given(st.text('"\\\n\t\r\x01nx'))
def test_packed_command_is_decoded_as_it_was(value):
    command = Command("r", {"A": json.dumps(value)})
    assert decode_command(encode_command(command, max_bytes=0)) == command


def test_stored_form_of_a_packed_command_never_changes():
    packed = encode_command(Command("r", {"A": json.dumps('\\"\n\t\r')}), max_bytes=0)
    assert packed.startswith(b"packed:{")
    assert b'"A":"\x06\x01\x02\x03\x04\x05\x06"' in packed


def test_command_that_fits_stays_readable_for_earlier_releases():
    command = Command("r", {"A": '"1"'})
    plain = encode_command(command)
    assert encode_command(command, max_bytes=len(plain)) == plain
