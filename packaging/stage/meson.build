# The hooks that stage the next boot after an update. Debian runs only those in /etc, and they look only in /usr.
install_data('stage-next-boot', 'initramfs-expiry', install_dir: get_option('datadir') / 'pleiad', install_mode: 'rwxr-xr-x')
foreach folder, hook : {'kernel/postinst.d': 'kernel-hook', 'kernel/postrm.d': 'kernel-hook',
                        'initramfs/post-update.d': 'post-update-hook'}
  install_data(hook, rename: 'zzz-pleiad', install_dir: get_option('sysconfdir') / folder, install_mode: 'rwxr-xr-x')
endforeach
install_data('apt-hook', rename: '90pleiad-stage', install_dir: get_option('sysconfdir') / 'apt/apt.conf.d')
