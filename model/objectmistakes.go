package model

// The kinds of the mistakes in a published file. The subject is the name of an entry.
const (
	// MistakeNumbers means that most numbers change threefold, or fall to zero or below.
	MistakeNumbers = "numbers"
	// MistakeType means that values get another JSON type.
	MistakeType = "type"
	// MistakeNull means that an entry which all objects had becomes null.
	MistakeNull = "null"
	// MistakeMissing means that objects lack an entry, so the sites would keep its old value.
	MistakeMissing = "missing"
	// MistakeColumn means that a new column of a table may be misread. Only the command line reads tables.
	MistakeColumn = "column"
)

// The kinds of the mistakes whose subject is the name of a publication.
const (
	// MistakeIDs means that ids have gained or lost leading zeros.
	MistakeIDs = "ids"
	// MistakeDropped means that the file lacks over a tenth of the former objects.
	MistakeDropped = "dropped"
	// MistakeRows means that new rows of a table look like headings or totals.
	MistakeRows = "rows"
	// MistakeUncompared means that the former file is lost, so no other mistake could be found.
	MistakeUncompared = "uncompared"
	// MistakeTrial means that the request names no sites, and the kept selector leaves former ones out.
	MistakeTrial = "trial"
	// MistakeNoSite means that the request names no sites, and the kept selector matches none.
	MistakeNoSite = "no-site"
)

// MistakeOtherSites means that one site's objects would go to others. Its subject is the publication or the deployment.
const MistakeOtherSites = "other-sites"

// MistakeOutage means that an export as of a time would lack writes, because a site was not read then.
// Its subject is the deployment, so that one override serves an export of many sites.
const MistakeOutage = "outage"
