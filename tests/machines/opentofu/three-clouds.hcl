variables {
  image_folder       = "../../image"
  settings_file      = "../../vault.conf"
  allowed_clients    = ["203.0.113.0/24"]
  google_project     = "vaults"
  azure_subscription = "0"
}

run "create" {
  assert {
    condition     = [for machine in output.machines : machine.provider] == ["aws", "aws", "azure", "google", "google"]
    error_message = "No provider may have three of the five vaults."
  }
  assert {
    condition     = length(split(" ", output.addresses)) == 5 && length(regexall("(?m)^pleiad image enrol ", output.enrol)) == 3
    error_message = "The outputs must cover every vault."
  }
}

run "zone_with_its_region" {
  command = plan
  variables {
    zones = { aws = { aws1 = "eu-central-1a" }, google = { google1 = "a" }, azure = { azure1 = "2" } }
  }
  expect_failures = [var.zones]
}
