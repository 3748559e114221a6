using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Tests.Rules;

public sealed class ProcessVariableTests
{
    [Fact]
    public void Reader_WithACopy_SeesEachChange()
    {
        var (variables, sample) = (new ProcessVariables(), default(Sample));
        using var scope = new SampleScope();
        long? Read() => variables.TryGet(scope, 1, ref sample) ? sample.Integer : null;
        Assert.Equal([null, null], [Read(), Read()]);
        for (int value = 1; value < 3; value++)
        {
            variables.Set(1, new Sample { Type = SampleType.Sint, Integer = value });
            Assert.Equal([value, value], [Read(), Read()]);
        }

        variables.Unset(1);
        Assert.Null(Read());
    }
}
