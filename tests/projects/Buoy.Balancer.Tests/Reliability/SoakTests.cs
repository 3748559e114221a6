namespace Buoy.Balancer.Tests.Reliability;

/// <summary>
/// The tests that grow with <see cref="Victim.Long"/>, once more in the tier that sets it. A test has one tier, so the
/// large runs need names of their own.
/// </summary>
[Long(Tier.Soak)]
public sealed class SoakTests
{
    private readonly ReliabilityTests _process = new();
    private readonly HttpFuzzTests _parser = new();

    [Fact]
    public void Slowloris_HoldsNobodyElseUp() => _process.Slowloris_HoldsNobodyElseUp();

    [Fact]
    public void ManyConnections_AtOnce_AllServedAndGivenBack() =>
        _process.ManyConnections_AtOnce_AllServedAndGivenBack();

    [Fact]
    public void ManyKeptClients_OfHttp_ShareFewServerConnections() =>
        _process.ManyKeptClients_OfHttp_ShareFewServerConnections();

    [Fact]
    public void Servers_DyingUnderLoad_CostRequestsButNothingElse() =>
        _process.Servers_DyingUnderLoad_CostRequestsButNothingElse();

    [Fact]
    public void LogTarget_ThatHangs_HoldsNobodyUp() => _process.LogTarget_ThatHangs_HoldsNobodyUp();

    [Fact]
    public void Reload_EverySecondUnderLoad_RefusesAndResetsNothing() =>
        _process.Reload_EverySecondUnderLoad_RefusesAndResetsNothing();

    [Fact]
    public void Head_OfAnyBytes_HasOneVerdictHoweverItIsCut() =>
        _parser.Head_OfAnyBytes_HasOneVerdictHoweverItIsCut();

    [Fact]
    public void Body_OfAnyBytes_EndsAtTheSamePlaceHoweverItIsCut() =>
        _parser.Body_OfAnyBytes_EndsAtTheSamePlaceHoweverItIsCut();

    [Fact]
    public void Forwarded_OfAnyRequest_IsWellFormed() => _parser.Forwarded_OfAnyRequest_IsWellFormed();
}
