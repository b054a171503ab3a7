"""Puts our functions around Django's caches. Those functions are loaded only if a site caches."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from django.http import HttpRequest
    from django.template import Context as TemplateContext


def wrap_cache_middleware(fetch: Callable[..., Any], store: Callable[..., Any]) -> bool:
    """Let these functions look for a cached page, and store that of `cache_page`.

    Each gets Django's method, and then its arguments. Django has no hook for this. The site-wide
    cache uses `fetch` too, because it may find a page that `cache_page` has stored.
    Returns False, and changes nothing, if the middleware is not as expected.
    """
    module: Any = import_module("django.middleware.cache")
    try:
        fetching, storing = module.FetchFromCacheMiddleware, module.UpdateCacheMiddleware
        django_fetch, django_store = fetching.process_request, storing.process_response
        _ = fetching.cache  # which `MiddlewareWithCache` replaces
    except AttributeError:
        return False

    @wraps(django_fetch)
    def process_request(self: Any, request: HttpRequest) -> Any:
        return fetch(django_fetch, self, request)

    @wraps(django_store)
    def process_response(self: Any, request: HttpRequest, response: Any) -> Any:
        if isinstance(self, fetching):
            return store(django_store, self, request, response)
        return django_store(self, request, response)

    fetching.process_request = process_request
    storing.process_response = process_response
    return True


def wrap_cache_tag(render: Callable[..., str]) -> None:
    """Let this function render `{% cache %}`. It gets Django's method, and then its arguments."""
    node_class: Any = import_module("django.templatetags.cache").CacheNode
    django_render = node_class.render

    @wraps(django_render)
    def render_node(self: Any, context: TemplateContext) -> str:
        return render(django_render, self, context)

    node_class.render = render_node
