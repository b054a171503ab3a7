# make demo: a small cluster to look at    make test: the tests
# make check: every gate, changes nothing  make fix: format the code and the templates
# make messages: update the catalogues, and list what is not translated yet
# make bench: the measurements             make docs:  the pages as a site, in build/site
# make clean: remove what the tools made   make faults: half an hour of faults on real nodes
# make power: simulated power cuts         make pictures: the screenshots in the docs

# The tests start thousands of processes, and each would compile the package again.
unexport PYTHONDONTWRITEBYTECODE

VENV := .venv
PYTHON := $(VENV)/bin/python
RUNS := $(VENV)/.runs
INSTALLED := $(VENV)/.installed
PIP_INSTALL := $(PYTHON) -m pip install -qq --disable-pip-version-check

# These tests cover every branch of core, state_machine and storage. Measuring coverage over the
# whole suite would take twice as long.
COVERED_BY := tests/raft/core tests/raft/simulation tests/app/storage tests/app/cluster/test_consistency_check.py tests/app/writing/test_replicate.py tests/app/writing/test_results.py
# One order, so that a run can be repeated; pytest by itself draws a new one each time.
REPEATABLE := --hypothesis-profile quick --randomly-seed=1
# These folders and files have no quick test, and each worker would import them for nothing.
MARKED_FILES = $(shell grep -rlE --include='test_*.py' '^pytestmark = .*mark\.(long|slow)' tests)
LEFT_OUT = $(addprefix --ignore=,tests/system/browser tests/system/e2e tests/system/installed tests/system/remedies $(MARKED_FILES))
# One more than there are cores, because tests also wait. Beyond eight, little is gained: each
# worker first collects all tests.
CORES = $(shell nproc 2>/dev/null || getconf _NPROCESSORS_ONLN)
WORKERS ?= $(shell [ $(CORES) -lt 8 ] && echo $$(($(CORES) + 1)) || echo 8)
QUICK := -m "not long and not slow"

# djLint needs Python 3.11, and its older releases format differently.
DJLINT = $(if $(wildcard $(VENV)/lib/python3.10),echo "Skipped on Python 3.10:" djlint,$(PYTHON) -m djlint)
TEMPLATES := raft_config/templates demo_site/templates

.PHONY: demo test check fix messages bench docs pictures faults power clean

demo: $(RUNS)
	@$(PYTHON) -m demo_site

# .ci/run has the slow tests, and those that need a server or a browser.
test: $(INSTALLED)
	@$(PYTHON) -m pytest -n $(WORKERS) --dist worksteal $(QUICK) $(LEFT_OUT) $(REPEATABLE)

# pytest comes last: its closing line, after the coverage report, is the verdict.
check: $(INSTALLED)
	@echo "== ruff format: layout"
	@$(PYTHON) -m ruff format --check .
	@echo "== ruff check: lint"
	@$(PYTHON) -m ruff check .
	@echo "== djlint: layout and lint of the templates"
	@$(DJLINT) $(TEMPLATES) --check --lint
	@echo "== mypy: types"
	@$(PYTHON) -m mypy
	@echo "== lint-imports: layers"
	@$(VENV)/bin/lint-imports --no-logo
	@echo "== makemigrations: models and migrations agree"
	@$(PYTHON) manage.py makemigrations --settings tests.settings \
		--check --dry-run raft_config
	@echo "== messages: each translation keeps its placeholders and is compiled"
	@$(PYTHON) -m tools.messages --check
	@echo "== pages: the generated docs match the code"
	@$(PYTHON) -m tools.pages --check
	@echo "== sphinx: the pages, and their links"
	@$(PYTHON) -m tools.site $(VENV)/site
	@echo "== pytest: branch coverage of core, state_machine and storage"
	@$(PYTHON) -m pytest -n 2 -m "not long" $(REPEATABLE) $(COVERED_BY) --cov

fix: $(INSTALLED)
	$(PYTHON) -m ruff check --fix .
	$(PYTHON) -m ruff format .
	$(DJLINT) $(TEMPLATES) --reformat --quiet --warn
	$(PYTHON) -m tools.pages

messages: $(INSTALLED)
	$(PYTHON) -m tools.messages

bench: $(INSTALLED)
	$(PYTHON) -m benchmarks

docs: $(INSTALLED)
	rm -rf build/site
	$(PYTHON) -m tools.site build/site
	@echo "Open build/site/index.html"

# Taken by the tests that click through the admin; needs a Chromium on the PATH.
pictures: $(INSTALLED)
	RAFT_CONFIG_TEST_BROWSER=1 RAFT_CONFIG_KEEP_PICTURES=1 \
		$(PYTHON) -m pytest tests/system/browser/test_story.py tests/system/browser/test_cluster.py tests/system/browser/test_every_state.py

# MINUTES=5 for a shorter run, OUT=runs.jsonl to keep the results.
faults: $(INSTALLED)
	$(PYTHON) -m tests.system.faults --minutes $(or $(MINUTES),30) $(and $(OUT),--out $(OUT))

# On SQLite, then on SQLite with a failing disk, where each fault adds a cut, then on PostgreSQL.
power: $(INSTALLED)
	$(PYTHON) -m tests.system.power --runs 8 --cuts 100
	$(PYTHON) -m tests.system.power --runs 4 --cuts 100 --failing 0.3
	if ls -d /usr/lib/postgresql/*/bin >/dev/null 2>&1; then \
		$(PYTHON) -m tests.system.power --database postgres --runs 4 --cuts 30; fi

clean:
	rm -rf $(VENV) build dist htmlcov .coverage .coverage.* .hypothesis \
		.import_linter_cache .mypy_cache .nox .pytest_cache .ruff_cache
	find . -name __pycache__ -type d -prune -exec rm -rf {} +

# Both run again only when a list changed, so the second "make" needs no network. A python that
# cannot make a venv (a shim without a version, Debian without python3-venv) is skipped.
$(RUNS): requirements.txt
	@$(PYTHON) -c "" 2>/dev/null || for python in python3.11 python3.12 python3.13 python3.10 python3; do \
		$$python -c "import ensurepip, sys, venv; sys.exit(sys.version_info < (3, 10))" 2>/dev/null \
			&& $$python -m venv --clear $(VENV) && break; \
	done; \
	$(PYTHON) -c "" 2>/dev/null || { \
		echo "Install Python 3.10 or newer with its venv module (Debian: python3-venv)." >&2; exit 1; }
	@echo "Installing the demo's dependencies into $(VENV), once ..."
	@$(PIP_INSTALL) -r requirements.txt
	@touch $@

$(INSTALLED): $(RUNS) requirements-dev.txt
	@echo "Installing the tools into $(VENV), once; this can take some minutes ..."
	@$(PIP_INSTALL) -r requirements-dev.txt
	@touch $@
