"""Who a read is for: `visitors` looks up their attributes, and `visiting` knows the current one."""
