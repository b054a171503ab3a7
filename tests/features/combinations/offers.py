"""Whatever an answer or a page offers, works: each link, button and id leads somewhere."""

from __future__ import annotations

from urllib.parse import urljoin

from raft_config import config, history

from ...support.html_forms import read_form
from ..transcripts.pages import read_page
from .interfaces import API, HISTORY, LIST, SCHEDULES, client


def check_answer(answer):
    """`answer` is JSON, or a redirect of the admin. Return the URL of its Undo, if it has one."""
    if isinstance(answer, dict):
        _check_ids(answer)
        return None
    messages = _open(answer.url).first(".messagelist")
    for link in messages.all("a"):
        _open(link.attributes["href"])
    return next((link.attributes["href"] for link in messages.all(".raft-undo")), None)


def _check_ids(answer):
    assert (answer.get("index") or 0) <= config.meta.index, f"no such entry: {answer}"
    if "schedule_id" in answer:
        pending = [row.schedule_id for row in history.scheduled()]
        assert answer["schedule_id"] in pending, f"{answer} names none of {pending}"
    if "change_request" in answer:
        response = client.get(f"{API}change-requests/{answer['change_request']}/")
        assert response.status_code == 200, f"no such request: {answer}"


def check_pages(name):
    """Follow the links that act on a setting or on a plan, from each page that has some."""
    urls = set()
    for url in (f"{LIST}edit/?name={name}", HISTORY, SCHEDULES):
        page = _open(url).first("#content")
        for control in page.all("a", "button"):
            target = control.attributes.get("formaction") or control.attributes.get("href", "")
            is_action = control.has(".raft-action") or control.label.startswith(_VERBS)
            if target and is_action:
                urls.add(urljoin(url, target))
    for url in sorted(urls):
        _open(url)


_VERBS = ("Undo", "Edit", "Cancel", "End", "Keep")


def confirm(url):
    """Press the main button of the page behind a link."""
    page = client.get(url, follow=True)
    assert read_page(page).first("#content").all(".default"), f"{url} has no button to press"
    response = client.post(page.wsgi_request.get_full_path(), read_form(page.content.decode()))
    assert response.status_code == 302, read_page(response).first("#content").lines
    check_answer(response)


def _open(url):
    response = client.get(url, follow=True)
    page = read_page(response)
    assert response.status_code == 200, f"{url} leads nowhere: {page.first('#content').lines}"
    return page
