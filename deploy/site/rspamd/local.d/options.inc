# Otherwise mail from a private address, such as a gateway's, could pass neither
# DKIM nor SPF.
check_local = true;
