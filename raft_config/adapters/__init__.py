"""Makes other libraries' caches, views, streams and threads respect a visitor's values.

This overview lists every place in the package that replaces a method of another library, or looks
at the stack, also those outside this folder. `tests/project/test_touched.py` fails if one is
missing. Add none if you can avoid it. `compat` has the undocumented names that we only use.

Each entry has three columns: what is touched | what goes wrong without it | why no hook serves.

Replaced for the whole process
------------------------------
adapters.cache_hooks.wrap_cache_middleware
    Django's cache middleware | `cache_page` serves one visitor's value to all | its key has no hook
adapters.cache_hooks.wrap_cache_tag
    `CacheNode.render` | likewise for `{% cache %}` | a tag of our own would protect only its users
adapters.api_hooks.notice_api_requests
    DRF's `Request.__init__` | rules miss a view's tenant and token | DRF sends no signal
adapters.new_threads.keep_context_from_new_threads
    `Thread.start`, if free-threaded | a pool keeps its first visitor | no variable can opt out
process.forks._follow_uwsgi
    uWSGI's `post_fork_hook` | a worker uses its parent's state | uWSGI skips Python's fork hooks
compat.let_celery_stop_without_output
    Celery's `safe_say`, in `raft_node` | it cannot stop without a terminal | it prints first

Replaced on one object
----------------------
adapters.api_views
    `initial` and others, of a DRF view | a flag is checked before the login | views choose their
    own permissions
live.visitor.attributes.keep_session_key
    `cycle_key` of a stream's session | the user is logged out | loading a user always rotates it
process.sqlite_forks
    methods of an SQLite connection | a child inherits its locks | no hook covers each statement
process.connections._follow_settings
    `connect` of our connection | it keeps a rotated password | no signal comes before a login
process.poll_connection._log_in
    `get_new_connection` of ours | a pooler's queue counts as a slow login | likewise
storage.machines.callbacks.callbacks_deferred
    `on_commit`, while a command is applied | callbacks run under the node's lock | no hook
exchange.fixtures._check_at_end_of_load
    `check_constraints`, in `loaddata` | half a dump is committed | `on_commit` is too late
compat.after_test_transaction
    `__exit__` of a test's `atomic` | a value outlives its test | no hook for a rollback
compat.send_noting_refusals
    `sendmail` of our connection | a refused address counts as notified | Django drops the reply
compat.connect_like_pool
    the driver of our connection | it cannot log in like the pool | only a pool takes those options
forms.own_widgets.read_by_setting_name, forms.setting_input, admin.forms.settings,
schema.typed_input.fields, schema.typed_input.form_fields
    methods of our copy of a project's field or widget | it reads other inputs, or cleans a value
    that nobody has edited | the project has chosen its class

Looks at the stack
------------------
live.missing_values.refuse_read
    who reads an unknown value | `migrate` and error pages fail too | they announce nothing
live.cache._reader_stacklevel
    the project's line | a warning points into our code | `skip_file_prefixes` needs Python 3.12
live.assignments._running_case
    the running test | an assignment outlives it | unittest does not tell which one runs
compat.authenticate
    DRF's `_authenticate` | an authenticator that reads a flag recurses | DRF has no such state
compat.is_called_by_mock
    `mock.patch` | a patch is stored as a change | it is an ordinary `setattr`
compat.is_starting_tests, compat.is_starting_test_worker
    the test runner | `ready` reads the real database | tests are set up only afterwards
compat.is_in_reversion
    django-reversion | rules miss a rename that it takes back | it saves like a fixture
compat.is_importing, compat.main_frame
    another thread | a forked child waits for ever for an import | import locks are private
"""
