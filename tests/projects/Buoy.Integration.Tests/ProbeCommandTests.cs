using Buoy.Composition;
using Buoy.Control;
using Buoy.Features.Probes;

namespace Buoy.Integration.Tests;

public sealed class ProbeCommandTests
{
    [Theory]
    [InlineData("https://api:6443/readyz?verbose", 401, true, false)]
    [InlineData("https://api:6443/livez/etcd", 403, true, false)]
    [InlineData("https://site/", 401, true, true)]
    [InlineData("http://site/healthz", 401, false, true)]
    [InlineData("https://api:6443/readyz", 500, false, true)]
    public void Refusal_AdvisesWhatMakesTheProbeTell(string url, int status, bool namesCert, bool namesStatus)
    {
        string hint = ProbeCommand.HintFor(new(url, "192.0.2.1", 5), new ProbeResult(false, "") { Status = status });
        Assert.Equal(namesCert, hint.Contains("--cert"));
        Assert.Equal(namesStatus, hint.Contains($"--status {status}"));
    }

    [Theory]
    [InlineData("--status", "2xx")]
    [InlineData("--timeout", "5s")]
    public void Option_ThatIsNoNumber_SaysWhatIsExpected(string option, string value)
    {
        var errors = CommandTree.Root().Parse(["probe", "add", "http://site/", option, value]).Errors;
        Assert.StartsWith($"{option} is '{value}', expected ", Assert.Single(errors).Message);
    }
}
