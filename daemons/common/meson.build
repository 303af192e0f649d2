lib_daemon = static_library('pl_daemon', 'boot_events.c', 'event.c', 'metrics.c', 'options.c', 'signals.c', 'service.c',
  'callers.c', 'check.c', 'expiry.c', 'gauges.c', 'notify.c', 'settings.c',
  include_directories: root_inc, dependencies: threads)
