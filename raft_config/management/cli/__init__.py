"""The command line: what an operator or a script can ask of a node.

    manage.py raft_config ACTION           the settings
        list, get, explain, set, reset     values
        diff, export, import               import_export
        history, revert, restore           history
        schedule, cancel                   history
        stale, reencrypt, stubs            maintenance
        move                               engine_migration
        import_waffle                      waffle
    manage.py raft_status, raft_members... the cluster: a module each in `management/commands`
    manage.py import_constance             the values of django-constance

An action is a function: it gets the options, and answers with lines for people, data for scripts
and an exit code. The actions share these modules:

    terminal           exit codes, output, errors in one line, files and pipes
    write_options      author, comment and time; sending the change
    diffs              values before and after
    operator_command   show a plan, ask, act: for the commands that change the cluster
    copied_values      take over what another settings app has stored
    backup_files, findings, progress, driver
"""
