mock_provider "azurerm" {
  mock_resource "azurerm_public_ip" {
    defaults = { ip_address = "192.0.2.3", id = "/subscriptions/0/resourceGroups/g/providers/Microsoft.Network/publicIPAddresses/a" }
  }
  mock_resource "azurerm_subnet" {
    defaults = { id = "/subscriptions/0/resourceGroups/g/providers/Microsoft.Network/virtualNetworks/n/subnets/s" }
  }
  mock_resource "azurerm_network_interface" {
    defaults = { id = "/subscriptions/0/resourceGroups/g/providers/Microsoft.Network/networkInterfaces/a" }
  }
  mock_resource "azurerm_network_security_group" {
    defaults = { id = "/subscriptions/0/resourceGroups/g/providers/Microsoft.Network/networkSecurityGroups/a" }
  }
  mock_resource "azurerm_storage_account" {
    defaults = { id = "/subscriptions/0/resourceGroups/g/providers/Microsoft.Storage/storageAccounts/a" }
  }
  mock_resource "azurerm_storage_blob" {
    defaults = { url = "https://storage.invalid/first.vhd" }
  }
  mock_resource "azurerm_shared_image_version" {
    defaults = { id = "/subscriptions/0/resourceGroups/g/providers/Microsoft.Compute/galleries/g/images/i/versions/1.0.0" }
  }
  mock_resource "azurerm_managed_disk" {
    defaults = { id = "/subscriptions/0/resourceGroups/g/providers/Microsoft.Compute/disks/a" }
  }
  mock_resource "azurerm_linux_virtual_machine" {
    defaults = { virtual_machine_id = "a-uuid", id = "/subscriptions/0/resourceGroups/g/providers/Microsoft.Compute/virtualMachines/a" }
  }
}
