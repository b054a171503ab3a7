// OpenFeature's provider for browsers, which polls the site in the first argument.
// It prints a line of JSON for each thing that tests/app/api/test_ofrep.py waits for.
import { OFREPWebProvider } from "@openfeature/ofrep-web-provider";
import { OpenFeature, ProviderEvents } from "@openfeature/web-sdk";

const client = OpenFeature.getClient();
const print = (found) => console.log(JSON.stringify(found));
const flags = () => ({
  checkout: client.getBooleanValue("CHECKOUT", false),
  rate: client.getNumberValue("RATE", 0),
  banner: client.getStringDetails("BANNER", "").errorCode,
});

let noticeUnchanged;
const unchanged = new Promise((resolve) => (noticeUnchanged = resolve));
async function fetchImplementation(request, options) {
  const response = await fetch(request, options);
  if (response.status === 304) noticeUnchanged();
  return response;
}

const options = { baseUrl: process.argv[2], cacheMode: "disabled", timeoutMs: 60000 };
const once = new OFREPWebProvider({ ...options, pollInterval: 0 });
await OpenFeature.setProviderAndWait(once, { targetingKey: "7", staff: true });
print(flags());

const polling = new OFREPWebProvider({ ...options, pollInterval: 300, fetchImplementation });
await OpenFeature.setProviderAndWait(polling, { targetingKey: "7", app_version: "2.1" });
await unchanged;
client.addHandler(ProviderEvents.ConfigurationChanged, () => flags().rate !== 1 && print(flags()));
print(flags());
