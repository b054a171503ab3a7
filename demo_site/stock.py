"""The stock of the goods: a state machine of this project, so that nothing is sold twice.

raft_config.replicate("stock", {"article": "Rye bread", "count": 1})
"""

from __future__ import annotations

import json
from typing import Any

from .models import StockItem


class Stock:
    """Every node carries out its commands, one after the other, in the same order."""

    def apply(self, index: int, command: dict[str, Any]) -> int:
        """Sell some of an article; return how many are left."""
        item, _ = StockItem.objects.get_or_create(article=command["article"])
        if item.left < command["count"]:
            raise ValueError(f"Only {item.left} left of {item.article}.")
        item.left -= command["count"]
        item.save()
        return item.left

    def snapshot(self) -> bytes:
        """The whole stock, for a node that joins later."""
        return json.dumps(list(StockItem.objects.values("article", "left"))).encode()

    def restore(self, data: bytes) -> None:
        """Replace the stock by a snapshot's; b"" is the stock before any command."""
        StockItem.objects.all().delete()
        items = json.loads(data or "[]")
        StockItem.objects.bulk_create(StockItem(**item) for item in items)
