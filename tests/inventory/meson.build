# What status, drill and repair say of the inventory.
test('inventory_status', find_program('status.py'), env: reference_env, depends: reference_programs, suite: 'e2e',
  protocol: 'tap', timeout: 300)
