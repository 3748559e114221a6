using System.Reflection;

namespace Buoy.Repository.Tests;

public sealed class LeanLinqTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(5)]
    public void Operators_OnAnyLength_GiveWhatTheLibraryGives(int length)
    {
        int[] numbers = [.. Enumerable.Range(1, length)];
        Assert.Equal(Enumerable.Select(numbers, static n => -n), LeanLinq.Select(numbers, static n => -n));
        Assert.Equal(Enumerable.Where(numbers, int.IsOddInteger), LeanLinq.Where(numbers, int.IsOddInteger));
        Assert.Equal(Enumerable.SelectMany(numbers, Below), LeanLinq.SelectMany(numbers, Below));
        Assert.Equal(Enumerable.Concat(numbers, [8, 9]), LeanLinq.Concat(numbers, [8, 9]));
        Assert.Equal(Enumerable.Append(numbers, 9), LeanLinq.Append(numbers, 9));
        Assert.Equal(Enumerable.Prepend(numbers, 9), LeanLinq.Prepend(numbers, 9));

        static IEnumerable<int> Below(int n) => Enumerable.Range(1, n - 1);
    }

    /// <summary>Without the reference, a project still compiles, with the library's operators.</summary>
    [Theory]
    [InlineData("Buoy.Cib")]
    [InlineData("Buoy.Features")]
    public void Projects_ThatUseLinq_GetTheLeanOperators(string project) =>
        Assert.Contains(Assembly.Load(project).GetReferencedAssemblies(), static a => a.Name == "Buoy.LeanLinq");
}
