"""Each example of python.md runs as it stands, on the site that the page describes."""

import doctest
from datetime import timedelta

import pytest
from django.utils import timezone

from raft_config import Setting, config
from raft_config.schema.declarative import registry
from tools.public_names import examples, reference_text


@pytest.fixture
def names(set_raft_config, tmp_path, transactional_db, django_user_model):
    set_raft_config(
        VERSION_FILE=str(tmp_path / "version"),
        SETTINGS={
            "MAX_ITEMS": Setting(20),
            "BANNER": Setting("Hello"),
            "NEW_CHECKOUT": Setting(False),
            "PRICE": Setting(10, approval=True),
        },
    )
    declared_classes = registry.classes
    yield {
        "__name__": "page",
        "config": config,
        "ada": django_user_model.objects.create_superuser("ada"),
        "bob": django_user_model.objects.create_superuser("bob"),
        "tomorrow": timezone.now() + timedelta(days=1),
    }
    registry.classes = declared_classes


@pytest.mark.parametrize("heading", examples())
def test_example_prints_what_the_page_shows(heading, names):
    test = doctest.DocTestParser().get_doctest(examples()[heading], names, heading, None, 0)
    result = doctest.DocTestRunner(verbose=False).run(test)
    assert result.attempted > 0
    assert result.failed == 0


def test_page_shows_each_example_and_no_other():
    page = reference_text()
    assert [heading for heading, text in examples().items() if text not in page] == []
    assert page.count("```pycon") == len(examples())
