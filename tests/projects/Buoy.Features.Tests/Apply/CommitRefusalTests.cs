using Buoy.Control;
using Buoy.Features.Apply.Commits;

namespace Buoy.Features.Tests;

/// <summary>A word is a file with its content: c1 is the configuration, l1 a list and p1 a certificate.</summary>
public sealed class CommitRefusalTests
{
    [Theory]
    [InlineData("Harm c1", "c1 l1", "c")]
    [InlineData("Harm c1", "c2 l1", "")]
    [InlineData("Harm c1 l1", "c1 l1 p1", "c l")]
    [InlineData("Harm c1 l1", "c1 l2", "c")]
    [InlineData("Harm c1 l1", "c2 l1", "")]
    [InlineData("Harm c1 l1", "l1", "")]
    [InlineData("NoConsent l1 p1", "l1 p2", "l")]
    [InlineData("Harm l1 p1", "p1", "")]
    [InlineData("Harm l1 p1, Harm p1", "p1", "p")]
    [InlineData("Harm l1 p1, Harm l1 p2", "l1", "l")]
    [InlineData("Harm c1, Harm c2", "c1", "c")]
    [InlineData("Harm c1, Lifted c1", "c1", "")]
    [InlineData("Harm c1, Lifted c1, WentBack c1", "c1", "c")]
    public void Reload_SkipsWhatWasRefused(string history, string edits, string skipped) =>
        Assert.Equal(skipped, string.Join(' ', Of(history).Of(Files(edits.Split(' '))).Keys.Order()));

    [Fact]
    public void HarmfulEdit_ThatLaterMeetsAPortInUse_IsNotTriedAgainAsInvalid() =>
        Assert.Equal(RefusalCause.NoConsent, Of("NoConsent c1, Invalid c1").Of(Files(["c1"]))["c"].Kind);

    [Fact]
    public void JobThatFailsEachMinute_PushesNoEditOut()
    {
        var stored = new StoredRefusals(StoredRefusals.CurrentFormat, []).With(Parse("Harm c1", 0));
        for (int id = 1; id <= 500; id++)
        {
            stored = stored.With(Parse($"Invalid l{id}", id));
        }

        Assert.Equal(50, stored.Refusals.Count);
        Assert.Equal(["c"], new Refusals(stored.Refusals).Of(Files(["c1"])).Keys);
    }

    private static Refusals Of(string history) => new(history.Split(", ").Select(Parse));

    private static Refusal Parse(string text, int id) =>
        new(id, Enum.Parse<RefusalCause>(text.Split(' ')[0]), RevisionCause.Apply, Files(text.Split(' ')[1..]), "");

    private static List<ChangedFile> Files(string[] words) =>
        [.. words.Select(static word => new ChangedFile(word[..1], word[1..], word[0] == 'c'))];
}
