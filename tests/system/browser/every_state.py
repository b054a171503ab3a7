"""A shop with 25 settings, which between them are in every state that the admin has to show."""

from __future__ import annotations

import datetime as dt
from decimal import Decimal

from django.core.validators import MaxValueValidator, MinValueValidator

from raft_config.schema import Setting

PERCENT = [MinValueValidator(0), MaxValueValidator(100)]


def flag(help_text, **options):
    return Setting(default=options.pop("default", False), help_text=help_text, **options)


GROUPS = {
    "Features": {
        "GIFT_CARDS": flag("Sell gift cards.", default=True),
        "NEW_CHECKOUT": flag("The checkout on one page."),
        "NEW_SEARCH": flag("Search with suggestions."),
        "RECOMMENDATIONS": flag("Show what others have bought."),
        "LIVE_CHAT": flag("A chat with the shop on every page."),
        "WISH_LIST": flag("Let visitors keep a list of goods."),
        "DARK_THEME": flag("Offer a dark look."),
        "OLD_BASKET": flag("The basket of the last release.", remove_after=dt.date(2024, 9, 30)),
    },
    "Prices": {
        "DISCOUNT": Setting(30, "On every order, in per cent.", validators=PERCENT),
        "SHIPPING_FEE": Setting(Decimal("4.90"), "For one parcel."),
        "FREE_SHIPPING_FROM": Setting(Decimal(50), "The value of an order.", review=True),
        "VAT": Setting(19, "In per cent.", validators=PERCENT, approval=True),
        "CREDIT_LIMIT": Setting(500, "For orders on account.", approval=True),
        "LOYALTY_POINTS": Setting(1, "For each euro."),
    },
    "Shop": {
        "TITLE": Setting("Corner shop", "The name at the top of every page."),
        "GREETING": Setting("Fresh bread every morning.", "Above the goods.", type="text"),
        "PICTURE": Setting(None, "Beside the name.", type="image"),
        "COLOUR": Setting("#1f6f50", "Links and badges.", type="colour"),
        "PAGE_SIZE": Setting(20, "How many goods a page lists.", validators=[MinValueValidator(1)]),
        "OPENS_AT": Setting(dt.time(8), "When the first orders are taken."),
    },
    "Operations": {
        "MAINTENANCE": flag("Close the shop for visitors."),
        "SESSION_LENGTH": Setting(dt.timedelta(hours=2), "Until a basket is emptied."),
        "CARRIER": Setting("post", "Who delivers.", choices=[("post", "Post"), ("bike", "Bike")]),
        "PAYMENT_KEY": Setting("", "The key for card payment.", secret=True),
        "REGION": Setting("eu", "Where this site runs.", env="SHOP_REGION"),
    },
}
SETTINGS = {
    name: setting.in_group(group)
    for group, settings in GROUPS.items()
    for name, setting in settings.items()
}


def fill(visitors=250):
    """Bring the settings into their states. The user "admin" may answer the request."""
    # ruff: noqa: PLC0415 - a settings module imports this one, before the apps are loaded
    from contextlib import suppress

    from django.contrib.auth.models import Group, User
    from django.utils import timezone

    from raft_config import Conditional, approvals, config, rollouts
    from raft_config.exceptions import AwaitingApprovalError

    from ...support.rollouts import Supervisor, visit

    for name in ("Beta testers", "Wholesale"):
        Group.objects.create(name=name)
    for name in ("ada", "bob"):
        User.objects.create_user(name).groups.add(Group.objects.get(name="Beta testers"))
    ada, bob, now = {"user": "ada"}, {"user": "bob"}, timezone.now()
    steps = [("staff", "1h"), ("10 %", "1d"), ("50 %", "1d")]

    config.update({"TITLE": "Ada's bakery", "PAYMENT_KEY": "not a real key"}, **ada)
    testers = {"group is Beta testers": True, "25 %": True}
    config.set("NEW_CHECKOUT", Conditional(False, testers), comment="A first trial", **ada)
    config.set("DISCOUNT", Conditional(30, {"group is Wholesale": 40}), **bob)
    german = {"language is de": "Jeden Morgen frisches Brot."}
    config.set("GREETING", Conditional(config.GREETING, german), **bob)
    config.set("LIVE_CHAT", Conditional(False, {"authenticated": True}), **ada)
    config.switch_off("LIVE_CHAT", comment="Nobody answers today", **bob)
    config.set("LOYALTY_POINTS", Conditional(1, {"staff": 5, "10 %": 2}), **ada)
    config.switch_off("LOYALTY_POINTS", **ada)
    config.set("SHIPPING_FEE", Decimal(0), expires_at=now + dt.timedelta(days=2), **ada)
    config.set("OPENS_AT", dt.time(7), apply_at=now + dt.timedelta(days=1), **bob)
    with approvals.without_approval("An order is waiting"):
        config.set("CREDIT_LIMIT", 800, **bob)
    with suppress(AwaitingApprovalError):
        config.set("VAT", 21, comment="The new rate", apply_at=now + dt.timedelta(days=5), **ada)

    rollouts.start("PAGE_SIZE", 50, steps[1:], **bob)
    rollouts.pause("PAGE_SIZE", **bob)
    supervisor = Supervisor()
    for name in ("NEW_SEARCH", "RECOMMENDATIONS"):
        rollouts.start(name, True, steps, **ada)
        rollouts.next_step(name, **ada)
    for batch in range(6):
        ids = range(batch * visitors, (batch + 1) * visitors)
        visit("NEW_SEARCH", ids)
        visit("RECOMMENDATIONS", ids, fails=lambda on, batch=batch: on and batch > 1)
        supervisor.poll()
