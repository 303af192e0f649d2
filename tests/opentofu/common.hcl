run "bad_input" {
  command = plan
  variables {
    name            = "My Vaults"
    image_folder    = "missing"
    settings        = "operator = 11\n# authority = 22\n"
    allowed_clients = ["203.0.113.7"]
  }
  expect_failures = [var.name, var.image_folder, var.settings, var.allowed_clients]
}

run "static_address" {
  command = plan
  variables {
    settings = "operator = 11\nauthority = 22\naddress = 192.0.2.1/24\n"
  }
  expect_failures = [var.settings]
}
