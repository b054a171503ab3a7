"""How clients and visitors connect to the sites."""

from __future__ import annotations

from pathlib import Path

import requests

MAX_ROUNDS = 50_000
"""A client or visitor that nobody stops ends by itself. No run comes near this."""


def direct_session(certificate: Path | None) -> requests.Session:
    """A session that uses no proxy of the environment, and trusts this certificate."""
    session = requests.Session()
    session.trust_env = False
    if certificate:
        session.verify = str(certificate)
    return session
