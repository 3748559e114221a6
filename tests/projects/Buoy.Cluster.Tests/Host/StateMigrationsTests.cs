using Buoy.Cluster.Migrations;

namespace Buoy.Cluster.Tests;

public sealed class StateMigrationsTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("buoy-format-").FullName;

    private string Number => Path.Combine(_directory, StateMigrations.FileName);

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void State_WithoutANumber_GetsItWhenNoStepIsLeft()
    {
        Assert.Empty(Migrations().Run([]));
        Assert.Equal("1\n", File.ReadAllText(Number));
    }

    [Fact]
    public void Renaming_IsDueAtEachStart_UntilItIsComplete()
    {
        Assert.Equal(["lb1"], Migrations().Run(["lb1"]));
        Assert.Equal(["lb1"], Migrations().Run(["lb1"]));
        Migrations().Complete();
        Assert.Empty(Migrations().Run(["lb1"]));
    }

    [Fact]
    public void Number_ThatIsNewer_IsRefusedAndStays()
    {
        File.WriteAllText(Number, "2\n");
        var refusal = Assert.Throws<IOException>(() => Migrations().Run([]));
        Assert.Contains("in format 2. This version reads formats up to 1", refusal.Message, StringComparison.Ordinal);
        Assert.Equal("2\n", File.ReadAllText(Number));
    }

    [Fact]
    public void Number_ThatCannotBeWritten_OnlyWarns()
    {
        Directory.CreateDirectory(Number);
        List<string> warnings = [];
        Assert.Empty(new StateMigrations(_directory, warnings.Add).Run([]));
        Assert.StartsWith($"cannot write {Number}", Assert.Single(warnings), StringComparison.Ordinal);
    }

    private StateMigrations Migrations() => new(_directory, static warning => Assert.Fail(warning));
}
