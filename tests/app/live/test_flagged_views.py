"""Without the flag, a view does not run, and its response is that of an address without a view.

The table has each kind of view, with the flag in each place, inside and outside other code. The
requests pass Django's middleware, and DRF has its default renderers.
"""

import inspect
import re
from contextlib import nullcontext, suppress
from functools import partial, wraps
from pathlib import Path
from typing import Annotated

import pytest
from django.contrib.auth.decorators import login_required
from django.contrib.auth.mixins import LoginRequiredMixin
from django.contrib.auth.models import User
from django.core.cache import cache
from django.http import Http404, HttpResponse, JsonResponse
from django.template import engines
from django.template.response import SimpleTemplateResponse
from django.test import Client
from django.urls import clear_url_caches, path
from django.utils.decorators import method_decorator
from django.views import View
from django.views.decorators.cache import cache_page
from drf_spectacular.generators import SchemaGenerator
from rest_framework.authentication import BaseAuthentication, SessionAuthentication
from rest_framework.decorators import api_view, authentication_classes
from rest_framework.exceptions import AuthenticationFailed
from rest_framework.permissions import IsAuthenticated
from rest_framework.request import Request
from rest_framework.response import Response
from rest_framework.serializers import Serializer
from rest_framework.throttling import BaseThrottle
from rest_framework.views import APIView
from rest_framework.viewsets import ViewSet

from raft_config import Conditional, Setting, config
from raft_config.flags import FlagRequiredMixin, flag_is_active, flag_required
from raft_config.testing import override_config

GUIDE = Path(__file__).parents[3] / "docs/flags/conditions.md"
USERS = {"ada": User(username="ada", is_staff=True), "bob": User(username="bob")}
urlpatterns = []
events = []
"""What has run in the last request."""


def log_in(get_response):
    """In place of a session, which would make a cache vary on the cookie."""

    def respond(request):
        if user := USERS.get(request.headers.get("Session")):

            async def auser():
                return user

            request.user = user
            request.auser = auser
        return get_response(request)

    return respond


@pytest.fixture(autouse=True)
def _site(settings, set_raft_config, tmp_path):
    settings.ROOT_URLCONF = __name__
    settings.MIDDLEWARE = [*settings.MIDDLEWARE, f"{__name__}.log_in"]
    set_raft_config(
        SETTINGS={"BETA": Setting(default=False), "OTHER": Setting(default=False)},
        CONTEXT=lambda request: {"customer": getattr(request, "customer", None)},
        VERSION_FILE=str(tmp_path / "version"),
    )
    rules = Conditional(False, {"staff": True, "customer is 7": True})
    with override_config(BETA=rules, OTHER=rules):
        yield
    cache.clear()


def serve(view):
    urlpatterns[:] = [path("beta/", view)]
    clear_url_caches()


def visit(method="GET", url="/beta/", body="", accept="application/json", **headers):
    events.clear()
    headers["Accept"] = accept
    return Client().generic(method, url, body, "application/json", headers=headers)


def assert_closed(**request):
    missing = visit(url="/nothing/", **request)
    response = visit(**request)
    assert (response.status_code, response.content) == (404, missing.content)
    assert "Allow" not in response
    assert "view" not in events


# -- the kinds of views


def answer(response_class=HttpResponse):
    events.append("view")
    return response_class("unreleased")


def function(_request):
    return answer()


async def async_function(_request):
    return answer()


class Page(View):
    def get(self, _request):
        return answer()


class AsyncPage(View):
    async def get(self, _request):
        return answer()


class TemplatePage(View):
    def get(self, _request):
        return answer(lambda text: SimpleTemplateResponse(engines["django"].from_string(text)))


class ByToken(BaseAuthentication):
    def authenticate(self, request):
        token = request.headers.get("Token")
        if token is None:
            return None
        events.append("token")
        if token not in USERS:
            raise AuthenticationFailed
        return USERS[token], token


class Api(APIView):
    """The unannounced partner programme."""

    authentication_classes = (ByToken, SessionAuthentication)

    def get(self, _request):
        return answer(Response)

    def post(self, request):
        return Response([request.user.username, request.auth, request.data])


class Things(ViewSet):
    authentication_classes = Api.authentication_classes
    list = Api.get


@api_view()
@authentication_classes(Api.authentication_classes)
def api_function(_request):
    return answer(Response)


# -- where the flag is, and what is around it


def recording(view):
    """Like a project's decorator that logs or bills a request."""

    @wraps(view)
    def respond(*args, **kwargs):
        events.append("between")
        return view(*args, **kwargs)

    return respond


def with_own_api_request(view):
    @wraps(view)
    def respond(request):
        Request(request)
        return view(request)

    return respond


def unchanged(view):
    return view


def as_view(view_class):
    if issubclass(view_class, ViewSet):
        return view_class.as_view({"get": "list"})
    return view_class.as_view()


def subclass(*bases, **attributes):
    return type("Partners", bases, attributes)


def in_urls(view, outer, inner):
    if isinstance(view, type):
        view = as_view(view)
    return outer(flag_required("beta")(inner(view)))


def as_mixin(view_class, outer, inner):
    if inner is not unchanged:
        view_class = method_decorator(inner, "dispatch")(subclass(view_class))
    return outer(as_view(subclass(FlagRequiredMixin, view_class, flag_required="beta")))


def on_dispatch(view_class, outer, inner):
    decorators = [outer, flag_required("beta"), inner]
    return as_view(method_decorator(decorators, "dispatch")(subclass(view_class)))


def on_handler(view_class, outer, inner):
    handler = "list" if view_class is Things else "get"
    decorators = [outer, flag_required("beta"), inner]
    return as_view(method_decorator(decorators, handler)(subclass(view_class)))


PLACES = (in_urls, as_mixin, on_dispatch, on_handler)
API_VIEWS = [
    (api_function, in_urls),
    *((view, place) for view in (Api, Things) for place in PLACES),
]
SYNC_VIEWS = [
    (function, in_urls),
    *((view, place) for view in (Page, TemplatePage) for place in PLACES),
    *API_VIEWS,
]
ASYNC_VIEWS = [(async_function, in_urls), (AsyncPage, in_urls)]
SURROUNDINGS = {
    "alone": (unchanged, unchanged),
    "cache outside": (cache_page(600), unchanged),
    "cache inside": (unchanged, cache_page(600)),
    "login inside": (unchanged, login_required),
    "another flag inside": (unchanged, flag_required("other")),
}
TABLE = [
    *((*view, name) for view in SYNC_VIEWS + ASYNC_VIEWS for name in SURROUNDINGS),
    *((AsyncPage, place, "alone") for place in PLACES[1:]),
]


@pytest.mark.parametrize(("view", "place", "surroundings"), TABLE)
def test_view_is_closed_before_and_after_a_visit_by_somebody_with_the_flag(
    view, place, surroundings
):
    serve(place(view, *SURROUNDINGS[surroundings]))
    assert_closed()
    response = visit(Session="ada")
    assert (response.status_code, events) == (200, ["view"])
    assert "private" in response["Cache-Control"]
    assert_closed()
    assert_closed(Session="bob")
    assert_closed(accept="text/html")
    with override_config(BETA=False):
        assert_closed(Session="ada")


@pytest.mark.parametrize(("view", "place"), SYNC_VIEWS)
def test_code_between_the_flag_and_the_view_needs_the_flag_unless_it_precedes_initial(view, place):
    serve(place(view, unchanged, recording))
    assert_closed()
    precedes_initial = (view, place) in API_VIEWS and place is not on_handler
    assert events == (["between"] if precedes_initial else [])
    assert (visit(Session="ada").status_code, events) == (200, ["between", "view"])


@pytest.mark.parametrize(("view", "place"), SYNC_VIEWS + ASYNC_VIEWS)
def test_cache_behind_the_flag_still_saves_the_work(view, place):
    serve(place(view, unchanged, cache_page(600)))
    visit(Session="ada")
    response = visit(Session="ada")
    assert (response.status_code, events) == (200, [])
    assert "private" in response["Cache-Control"]


@pytest.fixture
def _cached_site(settings):
    settings.MIDDLEWARE = [
        "django.middleware.cache.UpdateCacheMiddleware",
        *settings.MIDDLEWARE,
        "django.middleware.cache.FetchFromCacheMiddleware",
    ]


@pytest.mark.usefixtures("_cached_site")
@pytest.mark.parametrize("inner", [unchanged, cache_page(600)])
@pytest.mark.parametrize(("view", "place"), SYNC_VIEWS + ASYNC_VIEWS)
def test_cache_of_the_whole_site_does_not_open_the_view(view, place, inner):
    serve(place(view, unchanged, inner))
    assert visit(Session="ada").status_code == 200
    assert_closed()


@pytest.mark.usefixtures("_cached_site")
def test_cache_behind_the_flag_needs_a_key_prefix_on_a_cached_site(caplog):
    serve(in_urls(function, unchanged, cache_page(600, key_prefix="beta")))
    visit(Session="ada")
    assert (visit(Session="ada").status_code, events) == (200, [])
    assert_closed()
    assert "key_prefix" not in caplog.text
    serve(in_urls(function, unchanged, cache_page(600)))
    visit(Session="ada")
    assert "key_prefix" in caplog.text


@pytest.mark.usefixtures("_cached_site")
def test_warning_about_the_key_prefix_ends_once_it_is_given(caplog):
    serve(in_urls(function, unchanged, cache_page(600)))
    visit(Session="ada")
    caplog.clear()
    serve(in_urls(function, unchanged, cache_page(600, key_prefix="beta")))
    assert (visit(Session="ada").status_code, caplog.messages) == (200, [])


def test_response_that_is_made_from_the_views_data_is_private_too():
    operation = flag_required("beta")(lambda _request: {"price": 1})
    serve(lambda request: JsonResponse(operation(request)))
    assert visit(Session="ada")["Cache-Control"] == "private"
    serve(cache_page(600)(lambda request: JsonResponse(operation(request))))
    assert visit(Session="ada").status_code == 200
    assert_closed()


def test_string_annotations_are_resolved_in_the_module_of_the_view():
    """django-ninja reads the signature, and would look up the strings in the decorator's module."""

    @flag_required("beta")
    @flag_required("other")
    def operation(request: "OnlyForTypeCheckers", body: "Annotated[User, 1]", page: int = 1): ...  # noqa: F821

    parameters = inspect.signature(operation).parameters.values()
    annotations = [parameter.annotation for parameter in parameters]
    assert annotations == ["OnlyForTypeCheckers", Annotated[User, 1], int]


def test_cached_fragment_with_the_key_of_the_manual_follows_the_flag():
    (opening,) = re.findall(r"`(\{% setting .*\{% cache .*?)`", GUIDE.read_text())
    text = "{% load cache raft_config %}" + opening.replace("NEW_CHECKOUT", "BETA")
    text += '{% flag "beta" %}new{% else %}old{% endflag %}{% endcache %}'
    serve(lambda _request: HttpResponse(engines["django"].from_string(text).render()))
    assert [visit(Session=name).text for name in ("ada", "bob", "ada")] == ["new", "old", "new"]


def test_first_of_the_flag_and_the_login_mixin_answers():
    serve(subclass(FlagRequiredMixin, LoginRequiredMixin, Page, flag_required="beta").as_view())
    assert_closed()
    serve(subclass(LoginRequiredMixin, FlagRequiredMixin, Page, flag_required="beta").as_view())
    assert (visit().status_code, events) == (302, [])
    assert_closed(Session="bob")


# -- Django REST framework

INNER = [unchanged, recording, cache_page(600), flag_required("other")]


@pytest.mark.parametrize("inner", INNER)
@pytest.mark.parametrize(("view", "place"), API_VIEWS)
def test_user_with_a_token_is_found_and_authenticated_once(view, place, inner):
    serve(place(view, unchanged, inner))
    assert visit(Token="ada").status_code == 200
    assert (events.count("token"), events.count("view")) == (1, 1)
    assert_closed(Token="bob")


def test_two_flags_in_front_of_other_code_share_one_authentication():
    serve(flag_required("other")(in_urls(Api, unchanged, recording)))
    assert (visit(Token="ada").status_code, events) == (200, ["between", "token", "view"])


@pytest.mark.parametrize("place", PLACES[:3])
def test_request_that_a_decorator_makes_for_itself_does_not_use_up_the_check(place):
    serve(place(Api, unchanged, with_own_api_request))
    assert_closed()
    assert_closed(Session="ada", Token="bob")  # DRF prefers the token


def test_inner_flag_does_not_use_up_the_check_of_the_outer_one():
    serve(flag_required("beta")(flag_required("other")(recording(Api.as_view()))))
    with override_config(OTHER=Conditional(False, {"user is bob": True})):
        response = visit(Session="ada", Token="bob")  # DRF prefers the token
    assert (response.status_code, events) == (404, ["between", "token"])


class Exhausted(BaseThrottle):
    def allow_request(self, _request, _view):
        return False


def lazily(_view, _request):
    """In place of `perform_authentication`."""


@pytest.mark.parametrize("inner", [unchanged, recording])
@pytest.mark.parametrize("place", PLACES[:3])
@pytest.mark.parametrize(
    ("attributes", "sent", "status_with_flag"),
    [
        ({"permission_classes": [IsAuthenticated]}, {}, 403),
        ({"throttle_classes": [Exhausted]}, {}, 429),
        ({}, {"Token": "expired"}, 403),
        ({"perform_authentication": lazily}, {"Token": "expired"}, 403),
        ({}, {"accept": "image/png"}, 406),
        ({}, {"method": "OPTIONS"}, 200),
        ({}, {"method": "DELETE"}, 405),
        ({}, {"method": "BREW"}, 405),
    ],
)
def test_answers_of_drf_itself_are_only_for_those_with_the_flag(
    place, inner, attributes, sent, status_with_flag
):
    serve(place(subclass(Api, **attributes), unchanged, inner))
    assert_closed(**{"accept": "text/html", **sent})
    with override_config(BETA=True):
        assert visit(**sent).status_code == status_with_flag


class ByBearerToken(ByToken):
    def authenticate_header(self, _request):
        return "Bearer"


@pytest.mark.parametrize("inner", INNER)
@pytest.mark.parametrize("place", PLACES[:3])
def test_expired_token_gets_a_401_that_says_nothing_about_the_view(place, inner):
    serve(place(subclass(Api, authentication_classes=[ByBearerToken]), unchanged, inner))

    response = visit(Token="expired", accept="text/html")

    assert (response.status_code, response["WWW-Authenticate"]) == (401, "Bearer")
    assert response.json() == {"detail": "Incorrect authentication credentials."}
    assert "Allow" not in response
    assert (events.count("token"), events.count("view")) == (1, 0)
    assert_closed()
    assert_closed(Token="bob")


class ByOAuthToken(BaseAuthentication):
    """Like django-oauth-toolkit, which treats an expired token like a missing one."""

    authenticate_header = ByBearerToken.authenticate_header

    def authenticate(self, request):
        token = request.headers.get("Authorization")
        return (USERS[token], token) if token in USERS else None


@pytest.mark.parametrize("inner", INNER)
@pytest.mark.parametrize("place", PLACES[:3])
def test_expired_token_that_authentication_ignores_gets_its_401_too(
    update_raft_config, place, inner
):
    update_raft_config(CONTEXT=None)
    view = subclass(
        Api, authentication_classes=[ByOAuthToken], permission_classes=[IsAuthenticated]
    )
    serve(place(view, unchanged, inner))

    response = visit(Authorization="expired", accept="text/html")

    assert (response.status_code, response["WWW-Authenticate"]) == (401, "Bearer")
    assert response.json() == {"detail": "Authentication credentials were not provided."}
    assert_closed()
    assert_closed(Authorization="bob")
    assert visit(Authorization="ada").status_code == 200


@pytest.mark.parametrize("inner", [unchanged, recording])
@pytest.mark.parametrize("response_class", [Response, JsonResponse])
def test_expired_token_gets_the_response_of_the_projects_exception_handler(response_class, inner):
    class WithOwnErrors(Api):
        authentication_classes = (ByBearerToken,)

        def get_exception_handler(self):
            return lambda _error, _context: response_class({"code": "renew"}, status=498)

    serve(in_urls(WithOwnErrors, unchanged, inner))
    response = visit(Token="expired")
    assert (response.status_code, response.json()) == (498, {"code": "renew"})


@pytest.mark.parametrize("inner", [unchanged, recording])
def test_expired_token_gets_the_headers_and_cookies_of_the_exception_handler(inner):
    def sign_out(_error, _context):
        response = Response({}, status=401, headers={"Token-Expired": "yes"})
        response.delete_cookie("access")
        return response

    class SigningOut(Api):
        authentication_classes = (ByBearerToken,)

        def get_exception_handler(self):
            return sign_out

    serve(in_urls(SigningOut, unchanged, inner))
    response = visit(Token="expired")
    assert response["Token-Expired"] == "yes"
    assert response.cookies["access"]["max-age"] == 0
    assert response["Content-Type"] == "application/json"


def test_expired_token_gets_any_data_that_drf_can_encode():
    def list_codes(error, _context):
        if not isinstance(error, AuthenticationFailed):
            return None
        return Response({"codes": {"expired"}}, status=401)

    class ListingCodes(Api):
        authentication_classes = (ByBearerToken,)

        def get_exception_handler(self):
            return list_codes

    serve(in_urls(ListingCodes, unchanged, unchanged))
    response = visit(Token="expired")
    assert (response.status_code, response.json()) == (401, {"codes": ["expired"]})


class OfTenant(Api):
    def initial(self, request):
        super().initial(request)
        request.customer = int(request.headers["Customer"])


@pytest.mark.parametrize("inner", INNER)
@pytest.mark.parametrize("place", PLACES)
def test_tenant_that_the_view_finds_in_initial_gets_the_flag(place, inner):
    class Counted(BaseThrottle):
        def allow_request(self, _request, _view):
            events.append("throttle")
            return True

    serve(place(subclass(OfTenant, throttle_classes=[Counted]), unchanged, inner))
    assert (visit(Customer="7").status_code, events.count("throttle")) == (200, 1)
    assert_closed(Customer="8")


@pytest.mark.parametrize("place", PLACES)
def test_tenant_that_the_view_finds_in_dispatch_gets_the_flag(place):
    class OfTenantInDispatch(Api):
        def dispatch(self, request):
            request.customer = int(request.headers["Customer"])
            try:
                return super().dispatch(request)
            finally:
                del request.customer

    serve(place(OfTenantInDispatch, unchanged, unchanged))
    assert visit(Customer="7").status_code == 200
    assert_closed(Customer="8")


@pytest.mark.parametrize("place", PLACES[:3])
def test_dispatch_sees_a_refusal_as_it_sees_that_of_a_permission(place):
    class Audited(Api):
        authentication_classes = (ByBearerToken,)

        def dispatch(self, request):
            response = super().dispatch(request)
            events.append(response.data["detail"].code)
            return response

    serve(place(Audited, unchanged, unchanged))
    assert_closed(accept="text/html")
    assert events == ["not_found"]
    assert (visit(Token="expired").status_code, events[-1]) == (401, "authentication_failed")


def test_view_to_which_dispatch_passes_the_request_needs_the_flag_too():
    class Router(APIView):
        def dispatch(self, request):
            return Api.as_view()(request)

    serve(as_mixin(Router, unchanged, unchanged))
    assert_closed(Token="bob")
    assert visit(Token="ada").status_code == 200


def test_view_that_the_handler_calls_is_not_checked_again():
    class Outer(Api):
        def get(self, request):
            return Api.as_view(authentication_classes=[])(request._request)

    serve(as_mixin(Outer, unchanged, unchanged))
    assert visit(Token="ada").status_code == 200


def test_cached_response_is_kept_back_if_authentication_crashes(caplog):
    class Careless(BaseAuthentication):
        def authenticate(self, request):
            return USERS[request.headers["Token"]], None

    serve(in_urls(subclass(Api, authentication_classes=[Careless]), unchanged, cache_page(600)))
    assert visit(Token="ada").status_code == 200
    assert_closed(Token="unknown")
    assert "failed while it identified the visitor" in caplog.text


def test_refusal_holds_if_a_monitoring_agent_wraps_the_exception_handler():
    class Monitored(Api):
        def dispatch(self, request):
            self.handle_exception = partial(self.handle_exception)  # as New Relic does
            return super().dispatch(request)

    for place in PLACES:
        serve(place(Monitored, unchanged, unchanged))
        assert_closed(accept="text/html")


def test_decorator_that_tries_the_view_again_is_refused_again():
    def retrying(view):
        @wraps(view)
        def respond(request):
            view(request)
            return view(request)

        return respond

    serve(in_urls(Api, unchanged, retrying))
    assert_closed()


def test_refused_request_may_be_passed_to_the_same_class_without_a_flag():
    def with_fallback(request):
        with suppress(Http404):
            return in_urls(Api, unchanged, unchanged)(request)
        return Api.as_view()(request)

    serve(with_fallback)
    assert (visit().status_code, events) == (200, ["view"])


def test_response_is_kept_back_if_drf_does_not_call_the_hook(monkeypatch):
    monkeypatch.setattr("raft_config.adapters.api_views.on_api_request", lambda *_: nullcontext())
    serve(in_urls(Api, unchanged, unchanged))
    assert [visit(Token=name).status_code for name in ("ada", "bob")] == [200, 404]


@pytest.mark.parametrize("place", PLACES[:3])
@pytest.mark.parametrize("view", [Api, Things])
def test_cached_response_is_for_the_tokens_that_have_the_flag(view, place):
    view = subclass(view, authentication_classes=[ByBearerToken])
    serve(place(view, unchanged, cache_page(600)))
    visit(Token="ada")
    assert (visit(Token="ada").status_code, events) == (200, ["token"])
    assert visit(Token="expired").status_code == 401
    assert_closed(Token="bob")
    with override_config(BETA=True):
        assert (visit(Token="bob").status_code, events) == (200, [])


@pytest.mark.parametrize("place", PLACES[:3])
def test_cached_response_is_for_the_tenants_that_have_the_flag_and_is_not_throttled(place):
    view = subclass(OfTenant)
    serve(place(view, unchanged, cache_page(600)))
    visit(Customer="7")
    view.throttle_classes = [Exhausted]
    assert (visit(Customer="7").status_code, events) == (200, [])
    assert visit(Customer="seven", Token="ada").status_code == 200
    assert_closed(Customer="8")


def test_outer_flag_decides_about_a_cached_response_too():
    serve(flag_required("other", "/else/")(in_urls(Api, unchanged, cache_page(600))))
    assert visit(Token="bob")["Location"] == "/else/"
    visit(Token="ada")
    assert (visit(Token="ada").status_code, events) == (200, ["token"])
    assert (visit(Token="bob")["Location"], events) == ("/else/", ["token"])


@pytest.mark.parametrize("inner", [unchanged, recording])
def test_bug_in_initial_is_logged_if_the_visitor_is_refused(caplog, inner):
    serve(in_urls(OfTenant, unchanged, inner))
    assert_closed(Customer="seven")
    assert "OfTenant is behind a flag, and failed" in caplog.text
    with pytest.raises(ValueError, match="seven"):
        visit(Customer="seven", Token="ada")


def test_authentication_leaves_the_body_to_the_view_and_the_user_to_django():
    class BySignedBody(BaseAuthentication):
        def authenticate(self, request):
            return USERS[request.data["signed"]], "signature"

    view = subclass(Api, authentication_classes=[BySignedBody])
    serve(in_urls(view, unchanged, recording))
    sent = {"method": "POST", "body": '{"signed": "ada"}'}
    assert visit(**sent).json() == ["ada", "signature", {"signed": "ada"}]
    serve(in_urls(view, unchanged, login_required))
    assert visit(**sent).status_code == 302


@pytest.mark.parametrize("method", ["dispatch", "initial", "get"])
def test_redirect_from_a_view_of_drf_does_not_list_its_methods(method):
    decorator = flag_required("beta", "/else/")
    serve(method_decorator(decorator, method)(subclass(Api)).as_view())
    response = visit(accept="text/html")
    assert (response["Location"], response.content, events) == ("/else/", b"", [])
    assert (response.get("Allow"), response["Cache-Control"]) == (None, "private")


@pytest.mark.parametrize("inner", [unchanged, recording])
def test_visitor_without_the_flag_is_redirected_even_if_drf_would_refuse_them(inner):
    view = subclass(Api, throttle_classes=[Exhausted]).as_view()
    serve(flag_required("beta", "/else/")(inner(view)))
    response = visit()
    assert (response.status_code, response["Location"]) == (302, "/else/")
    assert "view" not in events


@pytest.mark.parametrize(
    "read",
    [
        lambda request: flag_is_active(request, "beta"),
        lambda request: config.context(request).BETA,
    ],
)
def test_flag_of_a_request_of_drf_knows_the_token_before_initial(read):
    class Early(Api):
        def initial(self, request):
            self.is_on = read(request)
            super().initial(request)

        def get(self, _request):
            return Response(self.is_on)

    serve(Early.as_view())
    assert (visit(Token="ada").json(), events) == (True, ["token"])
    assert visit(Token="bob").json() is False
    assert visit(Token="expired").status_code == 403


def test_authentication_class_may_read_a_flag():
    class Flagged(ByToken):
        def authenticate(self, request):
            events.append(flag_is_active(request, "beta"))
            return super().authenticate(request)

    serve(subclass(Api, authentication_classes=[Flagged]).as_view())
    assert (visit(Token="ada").status_code, events) == (200, [False, "token", "view"])


@pytest.mark.parametrize("description", [None, "The project's own text."])
def test_mixin_does_not_change_the_openapi_schema(description):
    base = subclass(APIView, get=Api.get, serializer_class=Serializer, __doc__=description)
    flagged = subclass(FlagRequiredMixin, base, flag_required="beta")
    generator = SchemaGenerator(patterns=[path("beta/", flagged.as_view())])
    operation = generator.get_schema(public=True)["paths"]["/beta/"]["get"]
    assert operation.get("description") == description


# -- DRF views that are checked first


@pytest.mark.parametrize(("view", "place"), API_VIEWS)
def test_no_decorator_runs_below_a_flag_that_is_off_for_everybody(view, place):
    serve(place(view, unchanged, recording))
    for off in (False, Conditional(False)):
        with override_config(BETA=off):
            assert_closed(Token="ada", accept="text/html")
        assert events == ["token"]


def test_no_decorator_runs_below_a_flag_that_must_be_off_and_is_on_for_everybody():
    serve(flag_required("!beta", "/else/")(recording(Api.as_view())))
    with override_config(BETA=True):
        assert (visit()["Location"], events) == ("/else/", [])
    with override_config(BETA=False):
        assert (visit(Token="bob").status_code, events) == (200, ["between", "token", "view"])


@pytest.mark.parametrize("place", PLACES[:3])
def test_flag_that_is_off_for_everybody_skips_dispatch_and_keeps_the_401(place, caplog):
    class Billed(Api):
        authentication_classes = (ByBearerToken, ByOAuthToken)
        permission_classes = (IsAuthenticated,)

        def dispatch(self, request):
            events.append("dispatch")
            self.members = ["ada"]
            return super().dispatch(request)

        def initial(self, request):
            events.append("initial")
            super().initial(request)

        def check_permissions(self, request):
            super().check_permissions(request)
            assert request.user.username in self.members

    serve(place(Billed, unchanged, unchanged))
    with override_config(BETA=False):
        assert_closed()
        assert_closed(Token="ada")
        assert (visit(Token="expired").status_code, events) == (401, ["token"])
        assert (visit(Authorization="expired").status_code, events) == (401, [])
    assert "ERROR" not in caplog.text


def test_dispatch_around_a_flag_that_is_off_for_everybody_finds_its_response():
    class Logged(FlagRequiredMixin, Api):
        flag_required = "beta"
        authentication_classes = (ByBearerToken,)

        def dispatch(self, request):
            super().dispatch(request)
            return self.response

    serve(Logged.as_view())
    with override_config(BETA=False):
        assert visit(Token="expired").status_code == 401


def test_outer_flag_decides_although_the_inner_one_is_off_for_everybody():
    serve(flag_required("other", "/else/")(in_urls(Api, unchanged, recording)))
    with override_config(BETA=False):
        assert (visit(Token="bob")["Location"], events) == ("/else/", ["token"])
        assert_closed(Token="ada")


class Endpoint(View):
    """Like graphene's GraphQLView, it does its work in `dispatch`."""

    def dispatch(self, request):
        events.append("view")
        return JsonResponse([str(self.request.user), request.body.decode()], safe=False)


class CallingEndpoint(Endpoint, Api):
    def dispatch(self, request):
        return super().dispatch(request)


class RemoteCalls(Api):
    procedures = Endpoint

    def dispatch(self, request):
        return self.procedures.dispatch(self, request)


@pytest.mark.parametrize("place", PLACES[:3])
@pytest.mark.parametrize("view", [subclass(Endpoint, Api), CallingEndpoint, RemoteCalls])
def test_view_that_never_calls_initial_is_checked_first(view, place):
    serve(place(subclass(view, authentication_classes=[ByBearerToken]), unchanged, recording))
    assert_closed(method="POST")
    assert_closed(Token="bob")
    assert (visit(Token="expired").status_code, events) == (401, ["token"])
    assert (visit(Token="ada").status_code, events) == (200, ["token", "between", "view"])
    assert (visit(Session="ada").status_code, events) == (200, ["between", "view"])


@pytest.mark.parametrize("place", PLACES[:3])
def test_view_that_is_checked_first_gets_the_user_and_body_that_it_would_without_a_flag(place):
    class BySignedBody(BaseAuthentication):
        def authenticate(self, request):
            return USERS[request.stream.read().decode()], None

    view = subclass(Endpoint, Api, authentication_classes=[BySignedBody])
    serve(place(view, unchanged, unchanged))
    assert visit("POST", body="ada", Session="bob").json() == ["bob", "ada"]


FOR_ALL_BUT_BOB = Conditional(True, {"user is bob": False})


@pytest.mark.parametrize("place", PLACES[:3])
def test_user_of_a_token_decides_although_anonymous_visitors_have_the_flag(place):
    serve(place(subclass(Endpoint, Api), unchanged, unchanged))
    with override_config(BETA=FOR_ALL_BUT_BOB):
        assert_closed(method="POST", Token="bob")
        assert visit("POST", body="order", Token="ada").json() == ["AnonymousUser", "order"]
        assert (visit().status_code, events) == (200, ["view"])
        assert (visit(Session="ada", Token="bob").status_code, events) == (200, ["view"])
        assert visit(Session="bob", Token="ada").status_code == 200


def test_client_without_a_cookie_gets_the_share_of_its_user_in_every_call():
    serve(in_urls(subclass(Endpoint, Api), unchanged, unchanged))
    with override_config(BETA=Conditional(False, {"50 %": True}, salt="c")):
        assert [config.context(user=user).BETA for user in USERS.values()] == [True, False]
        assert {visit(Token="ada").status_code for _ in range(20)} == {200}
        assert {visit(Token="bob").status_code for _ in range(20)} == {404}


def test_excluded_user_of_a_token_is_redirected():
    serve(flag_required("beta", "/else/")(subclass(Endpoint, Api).as_view()))
    with override_config(BETA=FOR_ALL_BUT_BOB):
        assert (visit(Token="bob")["Location"], events) == ("/else/", ["token"])


@pytest.mark.parametrize("place", PLACES[:3])
@pytest.mark.parametrize("classes", [[], [ByToken], [SessionAuthentication]])
def test_excluded_user_of_a_session_is_refused_although_drf_calls_them_anonymous(place, classes):
    serve(place(subclass(Endpoint, Api, authentication_classes=classes), unchanged, unchanged))
    without_csrf_token = Client(enforce_csrf_checks=True)
    with override_config(BETA=FOR_ALL_BUT_BOB):
        assert without_csrf_token.post("/beta/", headers={"Session": "bob"}).status_code == 404
        assert_closed(Session="bob", Token="expired")


def test_view_that_anonymous_visitors_may_call_is_only_authenticated(caplog):
    class WithTenant(Endpoint, Api):
        authentication_classes = (ByBearerToken,)

        def initial(self, request):
            events.append("initial")

    serve(in_urls(WithTenant, unchanged, unchanged))
    with override_config(BETA=FOR_ALL_BUT_BOB):
        assert (visit(Token="ada").status_code, events) == (200, ["token", "view"])
        assert (visit(Token="bob").status_code, events) == (404, ["token"])
        assert (visit(Token="expired").status_code, events) == (200, ["token", "view"])
    assert "ERROR" not in caplog.text


def test_view_that_is_checked_first_is_not_authenticated_for_a_flag_without_rules():
    serve(in_urls(subclass(Endpoint, Api), unchanged, unchanged))
    with override_config(BETA=True):
        assert (visit(Token="bob").status_code, events) == (200, ["view"])


def test_authentication_that_crashes_before_dispatch_is_logged_once(caplog):
    class ByTenant(BaseAuthentication):
        def authenticate(self, request):
            return USERS[request.headers["Tenant"]], None

    class Shops(Endpoint, Api):
        authentication_classes = (ByTenant,)

    serve(in_urls(Shops, unchanged, unchanged))
    with override_config(BETA=FOR_ALL_BUT_BOB):
        assert [visit().status_code, visit().status_code] == [200, 200]
    assert caplog.text.count("Shops is behind a flag, and its authentication failed") == 1


def test_query_that_fails_in_authentication_leaves_the_transaction_to_the_view(db):
    class ByBrokenQuery(BaseAuthentication):
        def authenticate(self, _request):
            return User.objects.create(username=None), None

    class Counting(Endpoint, Api):
        authentication_classes = (ByBrokenQuery,)

        def dispatch(self, _request):
            return HttpResponse(User.objects.count())

    serve(in_urls(Counting, unchanged, unchanged))
    with override_config(BETA=FOR_ALL_BUT_BOB):
        assert visit().text == "0"


def test_anonymous_visitor_of_a_tenant_from_initial_gets_a_view_that_is_checked_first():
    serve(in_urls(subclass(Endpoint, OfTenant), unchanged, unchanged))
    assert visit(Customer="7").status_code == 200
    assert_closed(Customer="8")


def without_wraps(method):
    return lambda view, request: method(view, request)  # noqa: PLW0108 - it hides the method


class CallingSuper(View):
    @without_wraps
    def dispatch(self, request):
        return super().dispatch(request)


class CallingByName:
    def dispatch(self, request):
        def respond():
            return APIView.dispatch(self, request)

        return respond()


BaseView = APIView


class CallingByAlias:
    def dispatch(self, request):
        return BaseView.dispatch(self, request)


class CallingCopy:
    """Like adrf, which has its own copies of DRF's `dispatch`."""

    sync_dispatch = APIView.dispatch

    def dispatch(self, request):
        return self.sync_dispatch(request)


@pytest.mark.parametrize("mixin", [CallingSuper, CallingByName, CallingByAlias, CallingCopy])
def test_dispatch_that_leads_to_initial_indirectly_is_not_checked_first(mixin):
    serve(in_urls(subclass(mixin, Api), unchanged, recording))
    assert (visit(Token="ada").status_code, events) == (200, ["between", "token", "view"])


def test_view_that_is_checked_first_is_checked_again_if_it_reaches_initial_after_all():
    class Router(Api):
        versions = (Api.as_view(),)

        def dispatch(self, request):
            return self.versions[0](request)

    serve(as_mixin(Router, unchanged, unchanged))
    assert visit(Token="ada").status_code == 200
    assert_closed(Session="ada", Token="bob")  # DRF prefers the token


def test_write_that_bypasses_initial_unexpectedly_is_logged(caplog):
    class Shortcut(Api):
        def dispatch(self, request):
            if "Shortcut" in request.headers:
                return HttpResponse()
            return super().dispatch(request)

    serve(in_urls(Shortcut, unchanged, unchanged))
    assert_closed(Shortcut="yes")
    assert "before its flag was checked" not in caplog.text
    assert_closed(method="POST", Shortcut="yes")
    assert "Shortcut handled a POST request before its flag was checked" in caplog.text


def test_write_that_dispatch_has_refused_by_itself_is_not_logged(caplog):
    class ReadOnly(Api):
        def dispatch(self, request):
            if request.method == "POST":
                return HttpResponse(status=503)
            return super().dispatch(request)

    serve(in_urls(ReadOnly, unchanged, unchanged))
    assert_closed(method="POST")
    assert "before its flag was checked" not in caplog.text
