/*
 * A request that names no version gets the stored bytes, on which programs that
 * synchronize files rely. Apple's clients name none, but read only version 3.
 */
#include "dav/negotiate.h"

#include "vobject/content.h"
#include "vobject/query.h"

static unsigned version_of(struct slice text)
{
	return VNAME_IS(text, "3.0") ? 3 : VNAME_IS(text, "4.0") ? 4 : 0;
}

/* A q parameter, in thousandths. */
static uint64_t weight_of(struct slice text)
{
	uint64_t weight = 0;

	if (!slice_has_prefix(text, SLICE_LIT("0")))
		return 1000;
	text = slice_first(slice_from(text, 2), 3);
	if (!slice_to_u64(text, 999, &weight))
		return 0;
	for (size_t digits = text.len; digits < 3; digits++)
		weight *= 10;
	return weight;
}

/* 0: the client has no preference. */
static unsigned accepted_version(struct slice list)
{
	uint64_t best = 0;
	unsigned version = 0;

	while (list.len > 0) {
		struct slice range = slice_trim(slice_cut(&list, ','));
		size_t end = slice_find(range, ';');
		struct vprop media = { .params = slice_from(range, end) };
		uint64_t weight =
			weight_of(slice_trim(vprop_param(&media, "q")));
		unsigned named =
			version_of(slice_trim(vprop_param(&media, "version")));

		if (weight == 0 || weight < best ||
		    !vname_in(slice_trim(slice_first(range, end)),
			      "text/vcard text/x-vcard"))
			continue;
		version = weight > best || named == version ? named : 0;
		best = weight;
	}
	return version;
}

static bool is_apple(struct slice products)
{
	while (products.len > 0) {
		struct slice product = slice_cut(&products, ' ');

		if (vname_in(slice_cut(&product, '/'),
			     "dataaccessd AddressBook AddressBookCore"))
			return true;
	}
	return false;
}

const struct vobject_select *dav_negotiate(struct dav_request *request,
					   const struct vobject_select *select)
{
	const struct xml_node *data =
		xml_child(xml_child(request->xml, NS_DAV, "prop"), NS_CARDDAV,
			  "address-data");
	struct vobject_select *converting;
	unsigned version;

	if (request->url.place.kind != DAV_ADDRESSBOOK ||
	    (request->xml && !data))
		return select;
	version = data ? version_of(xml_attribute(data, "version"))
		       : accepted_version(dav_field(request, "Accept"));
	if (version == 0 && is_apple(dav_field(request, "User-Agent")))
		version = 3;
	if (version == 0)
		return select;
	converting = ARENA_NEW(&request->arena, struct vobject_select);
	if (select)
		*converting = *select;
	converting->card_version = version;
	return converting;
}
