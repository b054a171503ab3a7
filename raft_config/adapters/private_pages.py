"""Keeps a flag-protected page out of caches that respond before the flag is checked."""

from __future__ import annotations

import logging
from typing import Any

from django.conf import settings  # noqa: TID251 - the cache middleware's own setting
from django.core.cache import caches
from django.http import HttpRequest, HttpResponseBase
from django.template.response import SimpleTemplateResponse
from django.utils.cache import get_cache_key, patch_cache_control

from ..compat import is_awaited_by_cache, keep_from_cache
from ..live.visitor.visiting import served_visitor

logger = logging.getLogger("raft_config")


class PrivatePage:
    """Marks a response as private.

    Create it before the view runs, and pass the view's result to `protect`.
    """

    def __init__(self, request: HttpRequest) -> None:
        self.request = request
        self.has_cache_in_front = is_awaited_by_cache(request)

    def protect(self, response: Any) -> Any:
        if isinstance(response, SimpleTemplateResponse):
            # A `cache_page` behind the flag stores the response only once it is rendered.
            response.add_post_render_callback(self._make_private)
        elif isinstance(response, HttpResponseBase):
            self._make_private(response)
        else:  # plain data, which django-ninja turns into a response later
            keep_from_cache(self.request)
            if visitor := served_visitor():
                visitor.is_behind_flag = True
        return response

    def _make_private(self, response: HttpResponseBase) -> None:
        patch_cache_control(response, private=True)
        if self.has_cache_in_front:
            self._delete_shared_copy()

    def _delete_shared_copy(self) -> None:
        """Delete the page from the site-wide cache, which would serve it without the flag.

        By default, a `cache_page` behind the flag uses the same key as the cache middleware.
        """
        cache = caches[settings.CACHE_MIDDLEWARE_ALIAS]
        key = get_cache_key(self.request, method=self.request.method or "GET", cache=cache)
        if key and cache.delete(key):
            logger.warning(
                "%r is behind a flag, so its page was deleted from the site's cache. Give its "
                "cache_page a key_prefix.",
                self.request.path,
            )
