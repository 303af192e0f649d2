tool_sources += files('allow.c', 'sign_folder.c', 'view.c')
