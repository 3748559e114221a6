using System.Diagnostics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Buoy.Integration.Tests;

/// <summary>
/// Chromium on the lab's client, where it reaches nothing but the lab. It is driven by the DevTools protocol over a
/// pipe, which crosses namespaces as no driver's port does. It ends with the lab.
/// </summary>
internal sealed class Browser
{
    private readonly Process _process;
    private readonly string? _session;
    private int _calls;

    public Browser(LabCluster lab, string chromium)
    {
        _process = lab.World.StartInHost("client",
        [
            "sh", "-c", "HOME=/run/lab TMPDIR=/run/lab exec \"$@\" 3<&0 4>&1 >/dev/null 2>&1", "sh", chromium,
            "--headless", "--remote-debugging-pipe", "--user-data-dir=/run/lab/browser", "--disable-gpu",
            "--no-first-run", "--no-proxy-server", "--disable-background-networking", "--disable-component-update",
            "--hide-scrollbars",
            // In the lab everybody is root, and Chromium has no sandbox for root.
            "--no-sandbox", "about:blank",
        ]);
        string targetId = (string)Call("Target.createTarget", new { url = "about:blank" })["targetId"]!;
        _session = (string)Call("Target.attachToTarget", new { targetId, flatten = true })["sessionId"]!;
        Call("Runtime.enable", new { });
    }

    /// <summary>Exceptions that the pages' scripts did not catch.</summary>
    public List<string> Errors { get; } = [];

    public void Open(string url) => Assert.Null(Call("Page.navigate", new { url })["errorText"]);

    /// <summary>An expression's value as text; empty where it throws, or the page is just being replaced.</summary>
    public string Evaluate(string expression) =>
        Reply("Runtime.evaluate", new { expression, returnByValue = true })["result"]?["result"]?["value"]?.ToString()
        ?? "";

    public void Emulate(int width, string scheme)
    {
        Call("Emulation.setDeviceMetricsOverride", new { width, height = 800, deviceScaleFactor = 1, mobile = false });
        Call("Emulation.setEmulatedMedia",
            new { features = new[] { new { name = "prefers-color-scheme", value = scheme } } });
    }

    public byte[] Screenshot() => Convert.FromBase64String(
        (string)Call("Page.captureScreenshot", new { captureBeyondViewport = true })["data"]!);

    private JsonNode Call(string method, object parameters)
    {
        var reply = Reply(method, parameters);
        return reply["result"] ?? throw new InvalidOperationException($"{method}: {reply}");
    }

    private JsonNode Reply(string method, object parameters)
    {
        var call = JsonSerializer.SerializeToNode(new { id = ++_calls, method, @params = parameters })!;
        if (_session is not null)
        {
            call["sessionId"] = _session;
        }

        _process.StandardInput.Write(call.ToJsonString() + "\0");
        _process.StandardInput.Flush();
        while (true)
        {
            var message = Task.Run(Read).WaitAsync(TimeSpan.FromMinutes(2)).GetAwaiter().GetResult();
            if ((int?)message["id"] == _calls)
            {
                return message;
            }

            if ((string?)message["method"] == "Runtime.exceptionThrown")
            {
                Errors.Add(message.ToJsonString());
            }
        }
    }

    private JsonNode Read()
    {
        var text = new StringBuilder();
        for (int c; (c = _process.StandardOutput.Read()) != 0;)
        {
            text.Append(c > 0 ? (char)c : throw new EndOfStreamException("the browser has ended"));
        }

        return JsonNode.Parse(text.ToString())!;
    }
}
