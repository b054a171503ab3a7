# `make docs` builds the site into build/site; a link that leads nowhere is an error.
site_name: raft_config
site_description: Live settings and feature flags for Django, on one site or in a cluster
docs_dir: docs
site_dir: build/site
use_directory_urls: false  # so that it can be read from the disk
strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
theme:
  name: readthedocs
  highlightjs: false
extra_css:
  - site.css
hooks:
  - tools/site.py
markdown_extensions:
  - admonition
  - toc:
      permalink: true
plugins:
  - search
nav:
  - index.md
  - Your site:  # for a reader with one database; tests/project/test_manual.py keeps Raft's terms out of it
      - quickstart.md
      - settings.md
      - types.md
      - validation.md
      - secrets.md
      - files.md
      - environment.md
      - custom-types.md
      - renaming.md
      - using.md
      - signals.md
      - testing.md
      - admin.md
      - scheduling.md
      - history.md
      - permissions.md
      - conditions.md
      - attributes.md
      - flagged-views.md
      - switch-off.md
      - flag-recipes.md
      - rollouts.md
      - approval.md
      - notifications.md
      - webhooks.md
      - one-database.md
      - processes.md
      - health.md
      - recipes.md
      - constance.md
      - waffle.md
      - removing.md
  - A cluster:
      - demo.md
      - cluster.md
      - three-servers.md
      - celery.md
      - deployment.md
      - operations.md
      - leader-tasks.md
      - monitoring.md
      - security.md
      - etcd.md
      - state-machines.md
  - Reference:
      - interfaces.md
      - python.md
      - cli.md
      - api.md
      - openfeature.md
      - without-django.md
      - reference.md
      - limits.md
      - guard.md
      - metrics.md
      - databases.md
      - side-effects.md
      - checks.md
      - messages.md
      - cluster-messages.md
      - upgrading.md
      - changelog.md
  - Background and internals:
      - comparison.md
      - benchmarks.md
      - reliability.md
      - architecture.md
      - contributing.md
      - reporting.md
