type = "console";
level = "notice";
