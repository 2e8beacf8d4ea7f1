enabled = false;
