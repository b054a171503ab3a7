"""A flag on the views of real libraries that replace DRF's `dispatch`."""

import json

import pytest
from rest_framework.response import Response

from ...app.live.test_flagged_views import (
    PLACES,
    Api,
    _site,  # noqa: F401 - a fixture
    answer,
    assert_closed,
    events,
    serve,
    subclass,
    unchanged,
    visit,
)

pytestmark = [pytest.mark.long, pytest.mark.parametrize("place", PLACES[:3])]


def test_mutation_of_graphene_runs_only_with_the_flag(place):
    graphene = pytest.importorskip("graphene")
    views = pytest.importorskip("graphene_django.views")

    class Shop(graphene.ObjectType):
        order = graphene.String(resolver=lambda _root, _info: answer(str))

    schema = graphene.Schema(query=Shop, mutation=Shop)
    serve(place(subclass(views.GraphQLView, Api, schema=schema), unchanged, unchanged))
    mutation = {"method": "POST", "body": json.dumps({"query": "mutation { order }"})}

    assert_closed(**mutation)
    for credentials in ("Token", "Session"):
        assert_closed(**mutation, **{credentials: "bob"})
        response = visit(**mutation, **{credentials: "ada"})
        assert response.json() == {"data": {"order": "unreleased"}}


def test_async_view_of_adrf_is_checked_after_its_own_authentication(place):
    views = pytest.importorskip("adrf.views")

    class AsyncApi(views.APIView):
        authentication_classes = Api.authentication_classes

        async def get(self, _request):
            return answer(Response)

    serve(place(AsyncApi, unchanged, unchanged))
    assert_closed(Token="bob")
    assert (visit(Token="ada").status_code, events) == (200, ["token", "view"])
