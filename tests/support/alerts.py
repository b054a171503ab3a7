"""Gives what a node really exports to Prometheus' own engine, with the rules that we ship."""

import shutil
import subprocess
import tempfile
from pathlib import Path

import yaml
from django.test import Client
from prometheus_client.parser import text_string_to_metric_families

RULES = Path(__file__).resolve().parents[2] / "examples/alerts.yaml"
MINUTES = 20


def promtool(*words):
    program = shutil.which("promtool")
    assert program, "install promtool (Debian: apt-get install prometheus)"
    line = [program, *map(str, words)]
    ended = subprocess.run(line, capture_output=True, text=True, check=False)  # noqa: S603 - ours
    assert ended.returncode == 0, ended.stdout + ended.stderr


def scrape():
    """The gauges of this process's node, as (name, labels, value)."""
    response = Client().get("/raft/metrics/")
    families = text_string_to_metric_families(response.text) if response.status_code == 200 else []
    gauges = [sample for family in families if family.type == "gauge" for sample in family.samples]
    return [("up", {}, int(response.status_code == 200)), *(sample[:3] for sample in gauges)]


def assert_firing(*names, samples=None):
    """These alerts fire, and no others, if the node stays as it is for some minutes."""
    series = []
    for name, labels, value in scrape() if samples is None else samples:
        pairs = {**labels, "job": "raft_config", "instance": "a"}.items()
        selector = ",".join(f'{label}="{text}"' for label, text in pairs)
        values = " ".join([f"{value:f}".replace("inf", "Inf")] * (MINUTES + 1))
        series.append({"series": f"{name}{{{selector}}}", "values": values})
    question = {
        "expr": 'group by (alertname) (ALERTS{alertstate="firing"})',
        "eval_time": f"{MINUTES}m",
        "exp_samples": [{"labels": f'{{alertname="RaftConfig{n}"}}', "value": 1} for n in names],
    }
    test = {"interval": "1m", "input_series": series, "promql_expr_test": [question]}
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "test.yaml")
        path.write_text(yaml.safe_dump({"rule_files": [str(RULES)], "tests": [test]}))
        promtool("test", "rules", path)
