variables {
  image_folder    = "../../image"
  settings        = "operator = 1111111111111111111111111111111111111111111111111111111111111111\r\nauthority = 2222222222222222222222222222222222222222222222222222222222222222\r\n"
  allowed_clients = ["203.0.113.0/24"]
  peers           = ["198.51.100.1"]
  resource_group  = "vaults"
  location        = "westeurope"
  vaults          = {
    one = { zone = "1", subnet = "/subscriptions/0/resourceGroups/g/providers/Microsoft.Network/virtualNetworks/n/subnets/s" }
    two = { zone = "2", subnet = "/subscriptions/0/resourceGroups/g/providers/Microsoft.Network/virtualNetworks/n/subnets/s" }
  }
}

run "create" {
  assert {
    condition     = base64decode(azurerm_linux_virtual_machine.vault["one"].user_data) == var.settings && length(azurerm_linux_virtual_machine.vault["one"].identity) == 0
    error_message = "The machines need their settings, and no role."
  }
  assert {
    condition     = toset(azurerm_network_security_rule.clients.source_address_prefixes) == toset(["203.0.113.0/24", "198.51.100.1/32", "192.0.2.3/32"])
    error_message = "Only the clients and the vaults may connect."
  }
  assert {
    condition     = endswith(output.enrol, "/image/vault.efi' --azure a-uuid --azure a-uuid 192.0.2.3 192.0.2.3")
    error_message = "The command must name each machine."
  }
}

run "overlap" {
  command = plan
  variables {
    allowed_clients = ["0.0.0.0/0"]
  }
  assert {
    condition     = azurerm_network_security_rule.clients.source_address_prefixes == toset(["0.0.0.0/0"])
    error_message = "Prefixes must not overlap."
  }
}

run "new_image" {
  variables {
    image_folder = "../../ann's image"
  }
  plan_options {
    replace = [azurerm_shared_image_version.vault, azurerm_storage_blob.disk["data"]]
  }
  override_resource {
    target = azurerm_shared_image_version.vault
    values = { id = "/subscriptions/0/resourceGroups/g/providers/Microsoft.Compute/galleries/g/images/i/versions/2.0.0" }
  }
  override_resource {
    target = azurerm_storage_blob.disk
    values = { url = "https://storage.invalid/second.vhd" }
  }
  assert {
    condition     = endswith(output.machines.one.image, "2.0.0")
    error_message = "New machines must get the new image."
  }
  assert {
    condition     = azurerm_linux_virtual_machine.vault["one"].source_image_id != output.machines.one.image
    error_message = "A new image must leave the machines alone."
  }
  assert {
    condition     = azurerm_managed_disk.data["one"].source_uri != azurerm_storage_blob.disk["data"].url
    error_message = "A new image must leave the data disks alone."
  }
}
