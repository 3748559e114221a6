namespace Buoy.Integration.Tests;

/// <summary>
/// The stories of <see cref="WitnessTests"/> with two faults. The tests of one class run one after the other, so these
/// have a class of their own.
/// </summary>
[Long(Tier.RealTime)]
public sealed class DoubleFaultWitnessTests
{
    [Theory]
    [InlineData("all cut, H crashes", "O")]
    [InlineData("all cut, H isolated", "O")]
    [InlineData("all cut, O crashes", "H")]
    [InlineData("all cut, W restarts", "H")]
    [InlineData("all cut, joined", "H")]
    [InlineData("ring cut, H crashes", "O")]
    [InlineData("ring cut, all cut", "H")]
    [InlineData("O isolated, joined", "H")]
    [InlineData("H isolated, joined", "O")]
    [InlineData("H hangs, O crashes", "H")]
    public void Faults_WithAWitness_LeaveOneOwner(string faults, string owner) =>
        WitnessTests.PlayRounds(faults, owner);
}
