"""Constance's table, with values in constance's own encoding."""

from django.db import ProgrammingError, connection

from raft_config.storage.queries import execute


class OldTable:
    name = "constance_constance"
    alias = "default"

    def fill(self, **values):
        from constance.codecs import dumps  # noqa: PLC0415 - not every environment has it

        self.fill_with_texts(**{key: dumps(value) for key, value in values.items()})

    def fill_with_texts(self, **texts):
        execute(self.alias, f'CREATE TABLE IF NOT EXISTS {self.name} ("key" text, "value" text)')
        for row in texts.items():
            execute(self.alias, f"INSERT INTO {self.name} VALUES (%s, %s)", row)  # noqa: S608

    def drop(self):
        execute(self.alias, f"DROP TABLE IF EXISTS {self.name}")

    def unreadable(self):
        """Within this block, the database refuses each query of the table."""

        def refuse(run_query, sql, *arguments):
            if self.name in sql:
                raise ProgrammingError("permission denied")
            return run_query(sql, *arguments)

        return connection.execute_wrapper(refuse)
