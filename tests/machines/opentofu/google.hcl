variables {
  image_folder    = "../../image"
  settings        = "operator = 1111111111111111111111111111111111111111111111111111111111111111\r\nauthority = 2222222222222222222222222222222222222222222222222222222222222222\r\n"
  allowed_clients = ["203.0.113.0/24"]
  peers           = ["198.51.100.1"]
  network         = "vaults"
  vaults          = {
    one = { zone = "europe-west4-a", subnet = "vaults" }
    two = { zone = "europe-west4-b", subnet = "vaults" }
  }
}

run "tdx" {
  command = plan
  variables {
    technology = "TDX"
  }
  assert {
    condition     = google_compute_instance.vault["one"].machine_type == "c3-standard-4" && google_compute_instance.vault["one"].scheduling[0].on_host_maintenance == "TERMINATE"
    error_message = "TDX needs C3, and cannot migrate."
  }
}

run "create" {
  assert {
    condition     = google_compute_instance.vault["one"].metadata["pleiad-conf"] == var.settings && length(google_compute_instance.vault["one"].service_account) == 0
    error_message = "The machines need their settings, and no role."
  }
  assert {
    condition     = toset(google_compute_firewall.vault.source_ranges) == toset(["203.0.113.0/24", "198.51.100.1/32", "192.0.2.2/32"])
    error_message = "Only the clients and the vaults may connect."
  }
  assert {
    condition     = google_compute_instance.vault["one"].deletion_protection
    error_message = "Google must refuse to delete a machine."
  }
  assert {
    condition     = endswith(output.enrol, "/image/vault.efi' --google vaults/123 --google vaults/123 192.0.2.2 192.0.2.2")
    error_message = "The command must name each machine."
  }
}

run "new_image" {
  variables {
    image_folder = "../../ann's image"
  }
  assert {
    condition     = endswith(output.machines.one.image, substr(sha256("ann's image"), 0, 14))
    error_message = "The new image must be offered for the update."
  }
  assert {
    condition     = google_compute_instance.vault["one"].boot_disk[0].initialize_params[0].image != output.machines.one.image
    error_message = "A new image must leave the machines alone."
  }
  assert {
    condition     = google_compute_disk.data["one"].image != google_compute_image.disk["data"].name
    error_message = "A new image must leave the data disks alone."
  }
}
