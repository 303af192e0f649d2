# Imports the two disks as snapshots, and registers the boot disk as an AMI.

resource "aws_s3_bucket" "disks" {
  bucket_prefix = "${var.name}-"
}

resource "aws_s3_object" "disk" {
  for_each = toset(["vault", "data"])
  bucket   = aws_s3_bucket.disks.id
  key      = "${each.key}-${local.build}.raw"
  source   = "${var.image_folder}/${each.key}.raw"
}

# Only AWS's import service assumes this role. The machines have none.
resource "aws_iam_role" "import" {
  name_prefix = "${var.name}-import-"
  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Action    = "sts:AssumeRole"
      Principal = { Service = "vmie.amazonaws.com" }
      Condition = { StringEquals = { "sts:ExternalId" = "vmimport" } }
    }]
  })
}

resource "aws_iam_role_policy" "import" {
  role = aws_iam_role.import.name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      {
        Effect   = "Allow"
        Action   = ["s3:GetBucketLocation", "s3:GetObject", "s3:ListBucket"]
        Resource = [aws_s3_bucket.disks.arn, "${aws_s3_bucket.disks.arn}/*"]
      },
      {
        Effect   = "Allow"
        Action   = ["ec2:CopySnapshot", "ec2:Describe*", "ec2:ModifySnapshotAttribute"]
        Resource = "*"
      },
    ]
  })
}

resource "aws_ebs_snapshot_import" "disk" {
  for_each  = aws_s3_object.disk
  role_name = aws_iam_role_policy.import.role
  disk_container {
    format = "RAW"
    user_bucket {
      s3_bucket = each.value.bucket
      s3_key    = each.value.key
    }
  }
}

resource "aws_ami" "vault" {
  name                = "${var.name}-${local.build}"
  architecture        = "x86_64"
  virtualization_type = "hvm"
  boot_mode           = "uefi"
  tpm_support         = "v2.0"
  ena_support         = true
  root_device_name    = "/dev/xvda"
  ebs_block_device {
    device_name = "/dev/xvda"
    snapshot_id = aws_ebs_snapshot_import.disk["vault"].id
    volume_type = "gp3"
  }
}
