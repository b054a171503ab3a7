"""A state machine whose author forgot that a snapshot is bytes."""

from demo_site import stock


class Stock(stock.Stock):
    def snapshot(self):
        return super().snapshot().decode()
