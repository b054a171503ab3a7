"""Plans a change: `plan` defines the `ChangePlan`, and each other module prepares one kind."""
