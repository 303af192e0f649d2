tool_sources += files('approval.c', 'images.c', 'keyboard.c', 'machine.c', 'passphrase.c', 'predict.c', 'stage.c',
  'unlock.c', '../../integrations/luks/plugin/settings.c')

# pleiad luks check-root
tool_sources += files('mapper.c', 'opened.c', 'root.c', 'stack.c')
lukstab_sources = files('table.c')
pe_sources = files('events.c', 'pe.c')
grub_sources = files('grub/commands.c', 'grub/replay.c', 'grub/script.c', 'grub/words.c')
tool_sources += files('firmware.c', 'unified.c') + lukstab_sources + pe_sources + grub_sources
