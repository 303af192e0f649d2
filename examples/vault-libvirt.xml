<!-- A machine that boots the vault image under libvirt; see docs/guides/image.md. -->
<domain type='kvm'>
  <name>vault1</name>
  <memory unit='MiB'>256</memory>
  <os>
    <type machine='q35'>hvm</type>
    <loader type='rom'>/usr/share/ovmf/OVMF.fd</loader>
  </os>
  <features><acpi/></features>
  <cpu mode='host-passthrough'/>
  <devices>
    <disk type='dir'>
      <driver name='qemu' type='fat'/><source dir='/srv/vault1/boot'/><target dev='vda' bus='virtio'/>
      <readonly/><serial>pleiad-boot</serial><boot order='1'/>
    </disk>
    <disk type='file'>
      <driver name='qemu' type='raw'/><source file='/srv/vault1/data.img'/><target dev='vdb' bus='virtio'/>
      <serial>pleiad-data</serial>
    </disk>
    <interface type='bridge'><source bridge='br0'/><model type='virtio'/><rom enabled='no'/></interface>
    <tpm model='tpm-crb'><backend type='emulator' version='2.0' persistent_state='yes'/></tpm>
    <rng model='virtio'><backend model='random'>/dev/urandom</backend></rng>
    <serial type='pty'><log file='/var/log/libvirt/qemu/vault1.console'/></serial>
  </devices>
</domain>
