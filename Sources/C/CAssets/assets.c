// The list of embedded files. Add a new file of the page, format or preset here; AssetsTests fails until you do.
//
// C's #embed takes no measurable time to compile, and the build notices when a file changes. SwiftPM's `embedInCode`
// writes a Swift array literal for each file, and those are very slow to compile.
#include "assets.h"

static const rfmd_asset assets[] = {
    {"openapi.json", (const unsigned char[]){
#embed "../../Insight/Cockpit/openapi.json"
    , 0}},
    {"Page/api.js", (const unsigned char[]){
#embed "../../Page/api.js"
    , 0}},
    {"Page/connections.js", (const unsigned char[]){
#embed "../../Page/connections.js"
    , 0}},
    {"Page/drop-down.js", (const unsigned char[]){
#embed "../../Page/drop-down.js"
    , 0}},
    {"Page/edit-history.js", (const unsigned char[]){
#embed "../../Page/edit-history.js"
    , 0}},
    {"Page/edit-notices.js", (const unsigned char[]){
#embed "../../Page/edit-notices.js"
    , 0}},
    {"Page/filter-values.js", (const unsigned char[]){
#embed "../../Page/filter-values.js"
    , 0}},
    {"Page/join.js", (const unsigned char[]){
#embed "../../Page/join.js"
    , 0}},
    {"Page/password.js", (const unsigned char[]){
#embed "../../Page/password.js"
    , 0}},
    {"Page/people.js", (const unsigned char[]){
#embed "../../Page/people.js"
    , 0}},
    {"Page/personal-data.js", (const unsigned char[]){
#embed "../../Page/personal-data.js"
    , 0}},
    {"Page/rights.js", (const unsigned char[]){
#embed "../../Page/rights.js"
    , 0}},
    {"Page/settings.js", (const unsigned char[]){
#embed "../../Page/settings.js"
    , 0}},
    {"Page/backtest.js", (const unsigned char[]){
#embed "../../Page/backtest.js"
    , 0}},
    {"Page/campaign-draft.js", (const unsigned char[]){
#embed "../../Page/campaign-draft.js"
    , 0}},
    {"Page/campaign-form.js", (const unsigned char[]){
#embed "../../Page/campaign-form.js"
    , 0}},
    {"Page/campaign-preview.js", (const unsigned char[]){
#embed "../../Page/campaign-preview.js"
    , 0}},
    {"Page/campaign-status.js", (const unsigned char[]){
#embed "../../Page/campaign-status.js"
    , 0}},
    {"Page/campaigns.css", (const unsigned char[]){
#embed "../../Page/campaigns.css"
    , 0}},
    {"Page/campaigns.js", (const unsigned char[]){
#embed "../../Page/campaigns.js"
    , 0}},
    {"Page/changes.js", (const unsigned char[]){
#embed "../../Page/changes.js"
    , 0}},
    {"Page/charts.js", (const unsigned char[]){
#embed "../../Page/charts.js"
    , 0}},
    {"Page/cockpit.css", (const unsigned char[]){
#embed "../../Page/cockpit.css"
    , 0}},
    {"Page/customer.js", (const unsigned char[]){
#embed "../../Page/customer.js"
    , 0}},
    {"Page/customers.js", (const unsigned char[]){
#embed "../../Page/customers.js"
    , 0}},
    {"Page/delays.js", (const unsigned char[]){
#embed "../../Page/delays.js"
    , 0}},
    {"Page/dialog.js", (const unsigned char[]){
#embed "../../Page/dialog.js"
    , 0}},
    {"Page/difference.js", (const unsigned char[]){
#embed "../../Page/difference.js"
    , 0}},
    {"Page/edits.js", (const unsigned char[]){
#embed "../../Page/edits.js"
    , 0}},
    {"Page/en.json", (const unsigned char[]){
#embed "../../Page/en.json"
    , 0}},
    {"Page/export.js", (const unsigned char[]){
#embed "../../Page/export.js"
    , 0}},
    {"Page/figures.css", (const unsigned char[]){
#embed "../../Page/figures.css"
    , 0}},
    {"Page/filter-bar.js", (const unsigned char[]){
#embed "../../Page/filter-bar.js"
    , 0}},
    {"Page/fit.js", (const unsigned char[]){
#embed "../../Page/fit.js"
    , 0}},
    {"Page/follow-up.js", (const unsigned char[]){
#embed "../../Page/follow-up.js"
    , 0}},
    {"Page/frame.js", (const unsigned char[]){
#embed "../../Page/frame.js"
    , 0}},
    {"Page/freshness.js", (const unsigned char[]){
#embed "../../Page/freshness.js"
    , 0}},
    {"Page/groups.js", (const unsigned char[]){
#embed "../../Page/groups.js"
    , 0}},
    {"Page/icon.svg", (const unsigned char[]){
#embed "../../Page/icon.svg"
    , 0}},
    {"Page/index.html", (const unsigned char[]){
#embed "../../Page/index.html"
    , 0}},
    {"Page/keys.js", (const unsigned char[]){
#embed "../../Page/keys.js"
    , 0}},
    {"Page/icons.js", (const unsigned char[]){
#embed "../../Page/icons.js"
    , 0}},
    {"Page/labels.js", (const unsigned char[]){
#embed "../../Page/labels.js"
    , 0}},
    {"Page/main.js", (const unsigned char[]){
#embed "../../Page/main.js"
    , 0}},
    {"Page/meaning.js", (const unsigned char[]){
#embed "../../Page/meaning.js"
    , 0}},
    {"Page/new-tier.js", (const unsigned char[]){
#embed "../../Page/new-tier.js"
    , 0}},
    {"Page/numbers.js", (const unsigned char[]){
#embed "../../Page/numbers.js"
    , 0}},
    {"Page/one-off.js", (const unsigned char[]){
#embed "../../Page/one-off.js"
    , 0}},
    {"Page/operations.js", (const unsigned char[]){
#embed "../../Page/operations.js"
    , 0}},
    {"Page/outcome.js", (const unsigned char[]){
#embed "../../Page/outcome.js"
    , 0}},
    {"Page/overview.js", (const unsigned char[]){
#embed "../../Page/overview.js"
    , 0}},
    {"Page/periods.js", (const unsigned char[]){
#embed "../../Page/periods.js"
    , 0}},
    {"Page/playbooks.js", (const unsigned char[]){
#embed "../../Page/playbooks.js"
    , 0}},
    {"Page/portrait.js", (const unsigned char[]){
#embed "../../Page/portrait.js"
    , 0}},
    {"Page/portraits.css", (const unsigned char[]){
#embed "../../Page/portraits.css"
    , 0}},
    {"Page/portraits.js", (const unsigned char[]){
#embed "../../Page/portraits.js"
    , 0}},
    {"Page/prospects.js", (const unsigned char[]){
#embed "../../Page/prospects.js"
    , 0}},
    {"Page/reconstruction.js", (const unsigned char[]){
#embed "../../Page/reconstruction.js"
    , 0}},
    {"Page/regions.js", (const unsigned char[]){
#embed "../../Page/regions.js"
    , 0}},
    {"Page/revenue.js", (const unsigned char[]){
#embed "../../Page/revenue.js"
    , 0}},
    {"Page/risk.js", (const unsigned char[]){
#embed "../../Page/risk.js"
    , 0}},
    {"Page/refusals.js", (const unsigned char[]){
#embed "../../Page/refusals.js"
    , 0}},
    {"Page/rule-edits.js", (const unsigned char[]){
#embed "../../Page/rule-edits.js"
    , 0}},
    {"Page/rules.js", (const unsigned char[]){
#embed "../../Page/rules.js"
    , 0}},
    {"Page/builder.js", (const unsigned char[]){
#embed "../../Page/builder.js"
    , 0}},
    {"Page/conditions.js", (const unsigned char[]){
#embed "../../Page/conditions.js"
    , 0}},
    {"Page/segments.js", (const unsigned char[]){
#embed "../../Page/segments.js"
    , 0}},
    {"Page/selection.js", (const unsigned char[]){
#embed "../../Page/selection.js"
    , 0}},
    {"Page/shift.js", (const unsigned char[]){
#embed "../../Page/shift.js"
    , 0}},
    {"Page/source.js", (const unsigned char[]){
#embed "../../Page/source.js"
    , 0}},
    {"Page/states.js", (const unsigned char[]){
#embed "../../Page/states.js"
    , 0}},
    {"Page/terms.js", (const unsigned char[]){
#embed "../../Page/terms.js"
    , 0}},
    {"Page/templates.js", (const unsigned char[]){
#embed "../../Page/templates.js"
    , 0}},
    {"Page/tier-edits.js", (const unsigned char[]){
#embed "../../Page/tier-edits.js"
    , 0}},
    {"Page/tiers.js", (const unsigned char[]){
#embed "../../Page/tiers.js"
    , 0}},
    {"Page/tiles.js", (const unsigned char[]){
#embed "../../Page/tiles.js"
    , 0}},
    {"Page/ui.js", (const unsigned char[]){
#embed "../../Page/ui.js"
    , 0}},
    {"Page/audience.js", (const unsigned char[]){
#embed "../../Page/audience.js"
    , 0}},
    {"Page/sentences.js", (const unsigned char[]){
#embed "../../Page/sentences.js"
    , 0}},
    {"Page/uplift.js", (const unsigned char[]){
#embed "../../Page/uplift.js"
    , 0}},
    {"Page/upload.css", (const unsigned char[]){
#embed "../../Page/upload.css"
    , 0}},
    {"Page/upload.js", (const unsigned char[]){
#embed "../../Page/upload.js"
    , 0}},
    {"Page/upload-meaning.js", (const unsigned char[]){
#embed "../../Page/upload-meaning.js"
    , 0}},
    {"Page/upload-preview.js", (const unsigned char[]){
#embed "../../Page/upload-preview.js"
    , 0}},
    {"Page/upload-problems.js", (const unsigned char[]){
#embed "../../Page/upload-problems.js"
    , 0}},
    {"Page/upload-questions.js", (const unsigned char[]){
#embed "../../Page/upload-questions.js"
    , 0}},
    {"Page/upload-undo.js", (const unsigned char[]){
#embed "../../Page/upload-undo.js"
    , 0}},
    {"Page/why.js", (const unsigned char[]){
#embed "../../Page/why.js"
    , 0}},
    {"Page/zh-CN.json", (const unsigned char[]){
#embed "../../Page/zh-CN.json"
    , 0}},
    {"rfmd.schema.json", (const unsigned char[]){
#embed "../../../Config/rfmd.schema.json"
    , 0}},
    {"rfmd.yaml", (const unsigned char[]){
#embed "../../../Config/rfmd.yaml"
    , 0}},
    {"Formats/adyen-captures.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/adyen-captures.yaml"
    , 0}},
    {"Formats/adyen.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/adyen.yaml"
    , 0}},
    {"Formats/cloudevents.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/cloudevents.yaml"
    , 0}},
    {"Formats/debezium-mongodb.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/debezium-mongodb.yaml"
    , 0}},
    {"Formats/debezium.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/debezium.yaml"
    , 0}},
    {"Formats/jdbc.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/jdbc.yaml"
    , 0}},
    {"Formats/magento.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/magento.yaml"
    , 0}},
    {"Formats/native.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/native.yaml"
    , 0}},
    {"Formats/segment.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/segment.yaml"
    , 0}},
    {"Formats/sensors.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/sensors.yaml"
    , 0}},
    {"Formats/shopify.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/shopify.yaml"
    , 0}},
    {"Formats/sql.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/sql.yaml"
    , 0}},
    {"Formats/square.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/square.yaml"
    , 0}},
    {"Formats/stripe.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/stripe.yaml"
    , 0}},
    {"Formats/taobao.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/taobao.yaml"
    , 0}},
    {"Formats/wechat-shop.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/wechat-shop.yaml"
    , 0}},
    {"Formats/woocommerce.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/woocommerce.yaml"
    , 0}},
    {"Formats/youzan.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Formats/youzan.yaml"
    , 0}},
    {"Mappings/quickbooks-desktop.mapping", (const unsigned char[]){
#embed "../../Config/Settings/Mappings/quickbooks-desktop.mapping"
    , 0}},
    {"Mappings/quickbooks-online.mapping", (const unsigned char[]){
#embed "../../Config/Settings/Mappings/quickbooks-online.mapping"
    , 0}},
    {"Mappings/tally-day-book.mapping", (const unsigned char[]){
#embed "../../Config/Settings/Mappings/tally-day-book.mapping"
    , 0}},
    {"Mappings/tally-sales-register.mapping", (const unsigned char[]){
#embed "../../Config/Settings/Mappings/tally-sales-register.mapping"
    , 0}},
    {"Presets/activity.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Presets/activity.yaml"
    , 0}},
    {"Presets/adaptive.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Presets/adaptive.yaml"
    , 0}},
    {"Presets/cn8.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Presets/cn8.yaml"
    , 0}},
    {"Presets/education.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Presets/education.yaml"
    , 0}},
    {"Presets/four-tier.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Presets/four-tier.yaml"
    , 0}},
    {"Presets/metal.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Presets/metal.yaml"
    , 0}},
    {"Presets/personas.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Presets/personas.yaml"
    , 0}},
    {"Presets/shopify11.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Presets/shopify11.yaml"
    , 0}},
    {"Presets/subscription.yaml", (const unsigned char[]){
#embed "../../Config/Settings/Presets/subscription.yaml"
    , 0}},
};

const rfmd_asset *rfmd_assets(int *count) {
    *count = sizeof assets / sizeof assets[0];
    return assets;
}
