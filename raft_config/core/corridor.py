"""The deprecated name of `pipeline`, kept for programs that import it."""

from typing import TYPE_CHECKING

from .._deprecation import renamed

__all__ = ["Storage", "perform"]

if TYPE_CHECKING:
    from .pipeline import Storage, perform
else:
    __getattr__ = renamed(__name__, {name: f"{__package__}.pipeline.{name}" for name in __all__})
