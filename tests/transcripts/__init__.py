import pytest

pytest.register_assert_rewrite(f"{__name__}.recording")  # so that a failure shows the diff
