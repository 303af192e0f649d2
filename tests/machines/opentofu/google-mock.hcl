mock_provider "google" {
  mock_data "google_project" {
    defaults = { number = "1" }
  }
  mock_resource "google_compute_address" {
    defaults = { address = "192.0.2.2" }
  }
  mock_resource "google_compute_instance" {
    defaults = { project = "vaults", instance_id = "123" }
  }
}
