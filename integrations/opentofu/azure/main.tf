# Vaults on confidential VMs of Azure. See docs/guides/cloud.md.

terraform {
  required_version = ">= 1.9"
  required_providers {
    azurerm = { source = "hashicorp/azurerm", version = "~> 4.74" }
  }
}

variable "resource_group" {
  description = "The name of an existing resource group."
  type        = string
}

variable "location" {
  description = "The region of the subnets."
  type        = string
}

variable "machine_type" {
  description = "A confidential size, with SEV-SNP or TDX."
  type        = string
  default     = "Standard_DC2as_v5"
}

locals {
  provider  = "azure"
  addresses = { for name, address in azurerm_public_ip.vault : name => address.ip_address }
  machines = { for name, machine in azurerm_linux_virtual_machine.vault : name => {
    id       = machine.id
    identity = machine.virtual_machine_id
    image    = azurerm_shared_image_version.vault.id
  } }
}

resource "azurerm_public_ip" "vault" {
  for_each            = var.vaults
  name                = "${var.name}-${each.key}"
  resource_group_name = var.resource_group
  location            = var.location
  zones               = [each.value.zone]
  allocation_method   = "Static"
}

resource "azurerm_network_security_group" "vault" {
  name                = "${var.name}-vaults"
  resource_group_name = var.resource_group
  location            = var.location
}

resource "azurerm_network_security_rule" "clients" {
  name                        = "clients"
  resource_group_name         = var.resource_group
  network_security_group_name = azurerm_network_security_group.vault.name
  priority                    = 100
  direction                   = "Inbound"
  access                      = "Allow"
  protocol                    = "Tcp"
  # Azure refuses prefixes that overlap.
  source_address_prefixes = [for one in local.sources : one
  if !anytrue([for other in local.sources : other != one && cidrcontains(other, one)])]
  source_port_range          = "*"
  destination_address_prefix = "*"
  destination_port_range     = local.port
}

resource "azurerm_network_interface" "vault" {
  for_each            = var.vaults
  name                = "${var.name}-${each.key}"
  resource_group_name = var.resource_group
  location            = var.location
  ip_configuration {
    name                          = "primary"
    subnet_id                     = each.value.subnet
    private_ip_address_allocation = "Dynamic"
    public_ip_address_id          = azurerm_public_ip.vault[each.key].id
  }
}

resource "azurerm_network_interface_security_group_association" "vault" {
  for_each                  = var.vaults
  network_interface_id      = azurerm_network_interface.vault[each.key].id
  network_security_group_id = azurerm_network_security_group.vault.id
}

resource "azurerm_managed_disk" "data" {
  for_each             = var.vaults
  name                 = "${var.name}-${each.key}-data"
  resource_group_name  = var.resource_group
  location             = var.location
  zone                 = each.value.zone
  storage_account_type = "Premium_LRS"
  disk_size_gb         = var.data_gib
  create_option        = "Import"
  source_uri           = azurerm_storage_blob.disk["data"].url
  storage_account_id   = azurerm_storage_account.disks.id
  lifecycle {
    prevent_destroy = true
    ignore_changes  = [source_uri, storage_account_id, disk_size_gb]
  }
}

resource "azurerm_linux_virtual_machine" "vault" {
  for_each                   = var.vaults
  name                       = "${var.name}-${each.key}"
  resource_group_name        = var.resource_group
  location                   = var.location
  zone                       = each.value.zone
  size                       = var.machine_type
  source_image_id            = azurerm_shared_image_version.vault.id
  network_interface_ids      = [azurerm_network_interface.vault[each.key].id]
  user_data                  = base64encode(var.settings)
  vtpm_enabled               = true
  secure_boot_enabled        = false
  provision_vm_agent         = false
  allow_extension_operations = false
  # Azure requires an account. The image has no login, and never reads this key.
  admin_username = "unused"
  admin_ssh_key {
    username   = "unused"
    public_key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIE/iZH7CyGgYP5asgl5JYjLPX47GN1+X6T6HoGzdgQN2"
  }
  os_disk {
    caching                  = "ReadOnly"
    storage_account_type     = "StandardSSD_LRS"
    security_encryption_type = "VMGuestStateOnly"
  }
  boot_diagnostics {}
  # The TPM's state belongs to the OS disk, and a new TPM cannot open the vault.
  lifecycle {
    prevent_destroy = true
    ignore_changes  = [source_image_id]
  }
  # The machine boots before its data disk is attached, and must not wait for the import as well.
  depends_on = [azurerm_managed_disk.data]
}

resource "azurerm_virtual_machine_data_disk_attachment" "data" {
  for_each           = var.vaults
  virtual_machine_id = azurerm_linux_virtual_machine.vault[each.key].id
  managed_disk_id    = azurerm_managed_disk.data[each.key].id
  lun                = 0
  caching            = "None"
}

# A plan that destroys a machine would first remove a lock that OpenTofu manages, so `az` creates the locks.
resource "terraform_data" "locks" {
  for_each         = { for name, vault in var.vaults : name => vault if var.deletion_protection }
  triggers_replace = [azurerm_linux_virtual_machine.vault[each.key].id, azurerm_managed_disk.data[each.key].id]
  provisioner "local-exec" {
    interpreter = ["az", "lock", "create", "--name", "pleiad", "--lock-type", "CanNotDelete", "--resource"]
    command     = self.triggers_replace[0]
  }
  provisioner "local-exec" {
    interpreter = ["az", "lock", "create", "--name", "pleiad", "--lock-type", "CanNotDelete", "--resource"]
    command     = self.triggers_replace[1]
  }
  depends_on = [azurerm_virtual_machine_data_disk_attachment.data]
}
