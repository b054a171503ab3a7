"""The life of a site with django-tenants: `tests/postgres.sh pytest THIS_FILE`."""

import pytest

from ...project.test_docs import snippets
from ..installed.site import blocks
from . import test_one_database
from .test_one_database import site  # noqa: F401

# ruff: noqa: F811 - the fixture is an argument

pytestmark = [pytest.mark.long, *test_one_database.pytestmark]

PAGE = "docs/deploy/tenants.md"
TENANTS, VALUE_OF_TENANT, PLAIN_MIGRATE = (code for _, code in snippets(PAGE))
(DROP_TABLES,) = blocks(PAGE, "Tables in a tenant's schema", "postgresql")

MODELS = """
from django_tenants.models import DomainMixin, TenantMixin
class Customer(TenantMixin): pass
class Domain(DomainMixin): pass
"""

SETTINGS = """
TENANT_APPS = ["django.contrib.contenttypes", "django.contrib.auth"]
SHARED_APPS = ["django_tenants", "customers", *TENANT_APPS]
TENANT_MODEL, TENANT_DOMAIN_MODEL = "customers.Customer", "customers.Domain"
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
DATABASE_ROUTERS = ["django_tenants.routers.TenantSyncRouter"]
MIDDLEWARE = ["django_tenants.middleware.main.TenantMainMiddleware"]
DATABASES["default"]["ENGINE"] = "django_tenants.postgresql_backend"
ROOT_URLCONF = "urls"
CONSTANCE_BACKEND = "constance.backends.database.DatabaseBackend"
CONSTANCE_CONFIG = {"MAX_ITEMS": (20, "")}
"""

URLS = """
from shop import *
urlpatterns += [path("<int:value>", lambda _, value: HttpResponse(config.set("MAX_ITEMS", value)))]
"""

WITHOUT_THE_APP = "del ROOT_URLCONF"
OUR_ROUTER = 'DATABASE_ROUTERS.insert(0, "raft_config.storage.RaftRouter")'
ROUTER_OF_1_1_0 = """
class EverySchema:
    def allow_migrate(self, db, app_label, **hints):
        return app_label == "raft_config" or None
DATABASE_ROUTERS.insert(0, EverySchema())
"""
IMPORT_FROM = 'RAFT_CONFIG["IMPORT_FROM"] = "constance"'


def configure(site, *lines):
    site.configure(SETTINGS, *lines, "INSTALLED_APPS = [*dict.fromkeys(SHARED_APPS + TENANT_APPS)]")


def start(site, *lines):
    (site.folder / "customers").mkdir()
    site.write(urls=URLS, **{"customers/models": MODELS})
    configure(site, *lines)
    site.manage("makemigrations", "customers", "--skip-checks")
    site.manage("migrate")


def add_tenant(site, name, code="pass"):
    site.python(f"""
from customers.models import Customer, Domain
from django.db import transaction
with transaction.atomic():  # as in the admin
    tenant = Customer(schema_name={name!r})
    tenant.save(verbosity=0)
Domain.objects.create(domain={name!r}, tenant=tenant)
with tenant:
    {code}
""")


def visit(site, *tenants, path="/"):
    said = site.python(f"""
from django.test import Client
for name in {tenants}:
    print("page", Client().get({path!r}, headers={{"host": name}}).text)
""")
    return [int(line.split()[1]) for line in said.splitlines() if line.startswith("page")]


def schemas_with_our_tables(site):
    rows = site.sql("SELECT schemaname FROM pg_tables WHERE tablename ~ '^raft_config_'")
    return {schema for (schema,) in rows}


@pytest.mark.parametrize("router", ["", OUR_ROUTER], ids=["as in the manual", "with our router"])
def test_site_with_a_tenant_adds_the_app_and_loses_no_change(site, router):
    start(site, WITHOUT_THE_APP)
    add_tenant(site, "bakery")
    configure(site, TENANTS, router)
    site.manage("migrate")
    add_tenant(site, "florist")
    assert "(raft_config." not in site.manage("migrate")
    assert schemas_with_our_tables(site) == {"public"}

    site.manage("tenant_command", "showmigrations", "customers", "--schema=bakery")
    site.manage("tenant_command", "raft_config", "set", "MAX_ITEMS=30", "--schema=bakery")
    site.manage("tenant_command", "raft_config", "wait", "--schema=bakery")
    assert visit(site, "bakery", "florist") == [30, 30]
    visit(site, "florist", path="/40")
    assert visit(site, "bakery", "florist") == [40, 40]
    assert "is in order" in site.manage("tenant_command", "raft_doctor", "--schema=florist")
    # The checks leave the tenant for a moment, but its own tables must still be created.
    assert site.sql("SELECT COUNT(*) FROM florist.auth_user") == [(0,)]


def test_doctor_names_a_tenant_that_has_our_tables_and_the_manual_repairs_it(site):
    start(site, TENANTS)
    add_tenant(site, "bakery")
    visit(site, "bakery", path="/30")
    configure(site, TENANTS, ROUTER_OF_1_1_0)
    add_tenant(site, "florist")
    visit(site, "florist", path="/40")
    site.sql("CREATE SCHEMA another_site CREATE TABLE raft_config_node ()")

    configure(site, TENANTS, OUR_ROUTER)
    assert visit(site, "florist") == [30]
    for command in ("raft_doctor", "migrate"):
        assert "are lost: florist." in site.manage(command)
    assert '"value":40' in str(site.sql(DROP_TABLES))

    assert schemas_with_our_tables(site) == {"public", "another_site"}
    visit(site, "florist", path="/40")
    assert visit(site, "bakery", "florist") == [40, 40]
    assert "W071" not in site.manage("migrate") + site.manage("raft_doctor")


@pytest.mark.parametrize("shared", ["", 'SHARED_APPS += ["constance"]'], ids=["own", "also shared"])
def test_no_tenant_gets_the_constance_values_of_another(site, shared):
    start(site, WITHOUT_THE_APP, 'TENANT_APPS += ["constance"]', shared)
    add_tenant(site, "bakery", "from constance import config; config.MAX_ITEMS = 50")
    add_tenant(site, "florist", "from constance import config; config.MAX_ITEMS")

    configure(site, TENANTS, IMPORT_FROM)
    assert "have values of their own: bakery. " in site.manage("migrate", code=1)
    site.manage("migrate_schemas", "--tenant")
    assert visit(site, "bakery", "florist") == [20, 20]

    configure(site, TENANTS)
    assert "constance" not in site.manage("migrate")
    shown = site.manage("tenant_command", "import_constance", "--dry-run", "--schema=bakery")
    assert "MAX_ITEMS: 20 -> 50" in shown
    assert "All tenants get" in shown


def test_shared_constance_values_are_imported_once(site):
    start(site, WITHOUT_THE_APP, 'SHARED_APPS += ["constance"]')
    add_tenant(site, "bakery", "from constance import config; config.MAX_ITEMS = 50")
    configure(site, TENANTS, IMPORT_FROM)
    assert site.manage("migrate").count("Copied 1") == 1
    add_tenant(site, "florist")
    assert visit(site, "bakery", "florist") == [50, 50]


def test_settings_can_have_a_database_without_tenants(site):
    own_database = """
from raft_config.storage import sqlite_database
DATABASES["raft_config"] = sqlite_database(os.path.abspath("raft.sqlite3"))
RAFT_CONFIG["DATABASE"] = "raft_config"
"""
    start(site, WITHOUT_THE_APP, 'SHARED_APPS += ["constance"]')
    add_tenant(site, "bakery", "from constance import config; config.MAX_ITEMS = 50")
    configure(site, TENANTS, IMPORT_FROM, OUR_ROUTER, own_database)
    assert "migrate --database raft_config" in site.manage("migrate")
    site.python(PLAIN_MIGRATE)
    assert visit(site, "bakery") == [50]
    assert schemas_with_our_tables(site) == set()


def test_tenants_share_the_tables_and_have_their_own_values(site):
    start(site, TENANTS)
    configure(site, TENANTS, 'TENANT_APPS += ["raft_config"]')
    assert "raft_config.E045" in site.manage("check", code=1)
    configure(site, TENANTS)
    add_tenant(site, "bakery")
    add_tenant(site, "florist")
    site.python(VALUE_OF_TENANT)
    assert visit(site, "bakery", "florist", "bakery") == [50, 20, 50]
    task = 'from raft_config import config; print(config.context(tenant="bakery").MAX_ITEMS)'
    assert site.python(task).split()[-1] == "50"

    async_pages = """
from django.contrib.auth.models import User
from django.test import Client
from django_tenants.utils import schema_context
from raft_config import Conditional, config
from raft_config.live.visitor import hand_over
hand_over.BUSY_SECONDS = 60  # the machine may be slow
config.MAX_ITEMS = Conditional(20, {"group is beta": 500})
with schema_context("bakery"):
    User.objects.create(username="ada").groups.create(name="beta")
for name in ("bakery", "florist"):
    print("page", Client().get("/first", headers={"host": name}).text)
hand_over.has_own_sync_thread = lambda: False  # as if it were busy
hand_over.LOOKUP_SECONDS = 60
print("page", Client().get("/first", headers={"host": "bakery"}).text)
"""
    said = site.python(async_pages).splitlines()
    assert [line for line in said if line.startswith("page")] == ["page 500", "page 20", "page 500"]
