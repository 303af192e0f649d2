run "bad_input" {
  command = plan
  variables {
    name            = "My Vaults"
    image_folder    = "missing"
    settings        = "operator = 1111111111111111111111111111111111111111111111111111111111111111\n# authority = 2222222222222222222222222222222222222222222222222222222222222222\n"
    allowed_clients = ["203.0.113.7"]
  }
  expect_failures = [var.name, var.image_folder, var.settings, var.allowed_clients]
}

run "static_address" {
  command = plan
  variables {
    settings = "operator = 1111111111111111111111111111111111111111111111111111111111111111\nauthority = 2222222222222222222222222222222222222222222222222222222222222222\naddress = 192.0.2.1/24\n"
  }
  expect_failures = [var.settings]
}

run "unknown_setting" {
  command = plan
  variables {
    settings = "operator = 1111111111111111111111111111111111111111111111111111111111111111\nauthority = 2222222222222222222222222222222222222222222222222222222222222222\nmetrics_from = 10.0.0.1\n"
  }
  expect_failures = [var.settings]
}

run "short_digest" {
  command = plan
  variables {
    settings = "operator = 111111111111111111111111111111111111111111111111111111111111111\nauthority = 2222222222222222222222222222222222222222222222222222222222222222\n"
  }
  expect_failures = [var.settings]
}
