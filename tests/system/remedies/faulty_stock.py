"""State machines with the mistakes of their authors."""

from demo_site import stock


class Stock(stock.Stock):
    """A snapshot must be bytes."""

    def snapshot(self):
        return super().snapshot().decode()


class GiftStock(stock.Stock):
    """Needs a module that was never deployed."""

    def apply(self, index, command):
        if command["article"] == "Gift":
            raise ImportError("No module named 'giftwrap'")
        return super().apply(index, command)
