module pleiad.invalid/pleiad

go 1.19
