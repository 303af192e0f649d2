# The hooks that put `pleiad luks unlock` into an initramfs. The generators read only /usr.
executable_mode = 'rwxr-xr-x'
install_data('initramfs-contents', install_dir: get_option('datadir') / 'pleiad', install_mode: executable_mode)
install_data('initramfs-tools/hook', rename: 'pleiad', install_mode: executable_mode,
  install_dir: get_option('datadir') / 'initramfs-tools/hooks')
foreach stage : ['local-top', 'init-bottom']
  install_data('initramfs-tools' / stage, rename: 'pleiad', install_mode: executable_mode,
    install_dir: get_option('datadir') / 'initramfs-tools/scripts' / stage)
endforeach
install_data('initramfs-tools/conf-hook', rename: 'pleiad', install_dir: get_option('datadir') / 'initramfs-tools/conf-hooks.d')
install_data('initramfs-tools/root-check', rename: 'pleiad-root-check',
  install_dir: get_option('datadir') / 'initramfs-tools/scripts')
install_data('dracut/module-setup.sh', install_dir: 'lib/dracut/modules.d/60pleiad', install_mode: executable_mode)
install_data('dracut/pleiad-unlock-initrd.service', 'dracut/check-root.conf', 'dracut/check-resume.conf',
  'dracut/start-degraded.sh', install_dir: 'lib/dracut/modules.d/60pleiad')
install_data('pleiad-unlock-generator', install_dir: get_option('systemd_dir') / 'system-generators',
  install_mode: executable_mode)
configure_file(input: 'pleiad-unlock@.service', output: '@PLAINNAME@', command: relocate, capture: true,
  install_dir: get_option('systemd_dir') / 'system')
